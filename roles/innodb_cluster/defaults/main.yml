---
# Described in meta/argument_specs.yml. All other settings are collection variables (docs/variables.md).
innodb_cluster_state: present
innodb_cluster_settings: {}
innodb_cluster_writers: []
innodb_cluster_max_lag: 10.0
innodb_cluster_cooldown: 600.0
innodb_cluster_keep_address: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_migrate') }}"
innodb_cluster_mysqlsh_user: ""
innodb_cluster_mysqlsh_password: ""
