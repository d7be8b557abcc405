---
# Described in meta/argument_specs.yml.
exporter_packages: [prometheus-mysqld-exporter]
exporter_program: /usr/bin/prometheus-mysqld-exporter
exporter_address: ""
exporter_arguments: []
