---
# Every variable is described in meta/argument_specs.yml. The mysql_ha_* variables are shared by all roles and playbooks
# of the collection; set them in group_vars to configure this role.
replication_cluster: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_cluster') }}"
replication_members: "{{ query('lossless.mysql_ha.members') }}"
replication_admin_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_user') }}"
replication_admin_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_password') }}"
replication_ca_cert: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_ca_cert') }}"
replication_connect_timeout: 2.0

replication_primary: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_first_primary') }}"
replication_acknowledgements: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_wait_for_replica_count') }}"
replication_acknowledgement: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_acknowledgement') }}"
replication_witness_port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_witness_port') }}"
replication_witnesses: "{{ query('lossless.mysql_ha.members', witnesses=true) }}"
replication_survive: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_survive') }}"
replication_expendable: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_expendable') }}"

replication_user_prefix: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_user_prefix') }}"
replication_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
replication_ca: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_ca') }}"
replication_clone_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_clone_user') }}"
replication_clone_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_clone_password') }}"

replication_heartbeat_period: "{{ lookup('lossless.mysql_ha.derived', 'detection').heartbeat }}"
replication_connect_retry: 1
replication_statement_timeout: 15.0
replication_receiver_timeout: 10.0
replication_stall_timeout: 60.0
replication_clone_timeout: 86400.0
replication_restart_timeout: 300.0
