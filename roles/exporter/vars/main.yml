---
__exporter_unit: lossless-mysql-ha-exporter.service
__exporter_user: lossless-exporter
__exporter_directory: /etc/lossless-mysql-ha/exporter
__exporter_port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_exporter_port') }}"
__exporter_host: "{{ '[' ~ exporter_address ~ ']' if ':' in exporter_address else exporter_address }}"
