---
# Described in meta/argument_specs.yml. All other settings are collection variables (docs/variables.md).
router_instances:
  - name: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_cluster') }}"
router_packages: "{{ __router_packages[lookup('lossless.mysql_ha.value', 'mysql_ha_install_from')] }}"
router_program: /usr/bin/mysqlrouter
router_upgrade: false
