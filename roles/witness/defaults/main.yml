---
# Every variable is described in meta/argument_specs.yml. The mysql_ha_* variables are shared by all roles and playbooks
# of the collection; set them in group_vars to configure this role.

witness_cluster: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_cluster') }}"
witness_port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_witness_port') }}"
witness_bind_address: ""
witness_directory: /var/lib/lossless-mysql-ha-witness
witness_max_size: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_witness_max_size') }}"
witness_is_sidecar: "{{ inventory_hostname in query('lossless.mysql_ha.hosts', 'database', skippable=true) }}"
witness_server_id: "{{ server_id | default(__witness_server_id) }}"
witness_admin_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_user') }}"
witness_admin_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_password') }}"
witness_manager_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_manager_user') }}"
witness_manager_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_manager_password') }}"
witness_keeper_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_keeper_user') }}"
witness_keeper_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_keeper_password') }}"
witness_monitor_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_monitor_user') }}"
witness_monitor_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_monitor_password') }}"
witness_reconcile_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_reconcile_user') }}"
witness_reconcile_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_reconcile_password') }}"
witness_replication_user_prefix: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_user_prefix') }}"
witness_replication_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
witness_discard_old_passwords: false
witness_packages: "{{ __witness_packages | default([]) }}"
witness_python: "{{ __witness_python | default('/usr/bin/python3') }}"
