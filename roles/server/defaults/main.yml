---
# Every variable is described in meta/argument_specs.yml. The mysql_ha_* variables are shared by all roles and playbooks
# of the collection; set them in group_vars to configure this role.

# --- package source ---
server_install_from: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_install_from') }}"
# The __server_ variables come from vars/<OS family>.yml, which is loaded after argument validation.
server_packages: "{{ (__server_packages | default({}))[server_install_from] | default([]) }}"
server_python: "{{ __server_python | default('/usr/bin/python3') }}"
server_python_packages: "{{ __server_python_packages | default([]) }}"
server_mysql_series: "8.4"
server_mysql_apt_uri: "https://repo.mysql.com/apt/{{ ansible_facts.distribution | default('') | lower }}/"
server_mysql_apt_suite: "{{ ansible_facts.distribution_release | default('') }}"
server_mysql_apt_component: "mysql-{{ __server_mysql_line }}{{ __server_long_term }}"
server_mysql_yum_baseurl: "https://repo.mysql.com/yum/mysql-{{ __server_mysql_line }}-community/el/{{ __server_release }}/$basearch/"
server_mysql_tools_yum_baseurl: >-
  {{ server_mysql_yum_baseurl | replace('/mysql-' ~ __server_mysql_line ~ '-community/',
     '/mysql-tools' ~ ('' if __server_mysql_line == '8.0' else '-' ~ __server_mysql_line) ~ '-community/') }}
server_mysql_key: https://repo.mysql.com/RPM-GPG-KEY-mysql-2025
server_percona_product: "ps-{{ '9x-innovation' if __server_mysql_line == 'innovation' else __server_series | replace('.', '') ~ __server_long_term }}"
server_percona_apt_uri: "https://repo.percona.com/{{ server_percona_product }}/apt"
server_percona_apt_suite: "{{ ansible_facts.distribution_release | default('') }}"
server_percona_yum_baseurl: "https://repo.percona.com/{{ server_percona_product }}/yum/release/{{ __server_release }}/RPMS/$basearch"
server_percona_telemetry_apt_uri: https://repo.percona.com/telemetry/apt
server_percona_telemetry_yum_baseurl: "https://repo.percona.com/telemetry/yum/release/{{ __server_release }}/RPMS/$basearch"
server_percona_key: https://repo.percona.com/yum/PERCONA-PACKAGING-KEY
# A custom task file that installs the new release (entry point upgrade).
server_upgrade_tasks: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_upgrade_tasks') }}"

# --- identity, addresses and paths ---
server_hosts: "{{ query('ansible.builtin.inventory_hostnames', lookup('lossless.mysql_ha.value', 'mysql_ha_hosts')) }}"
server_id: "{{ __server_ids[inventory_hostname] }}"
server_address: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_address') }}"
server_port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_port') }}"
server_bind_address: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_bind_address') }}"
server_admin_port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_port') }}"
server_admin_address: "{{ server_address }}"
server_datadir: /var/lib/mysql
server_socket: "{{ __server_socket | default('/run/mysqld/mysqld.sock') }}"

# --- tuning ---
server_memory_fraction: 0.6
server_innodb_buffer_pool_size: "{{ lookup('lossless.mysql_ha.derived', 'buffer_pool_size') }}"
server_innodb_redo_log_capacity: 2G
server_max_connections: 500
server_binlog_basename: binlog
server_relay_log_basename: relay-bin
server_binlog_retention: 604800
server_replica_parallel_workers: "{{ [[4 * ansible_facts.processor_nproc | default(1) | int, 32] | max, 64] | min }}"
server_settings: {}

# --- durability, restarts and the pre-start check ---
server_acknowledgement: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_acknowledgement') }}"
server_wait_for_replica_count: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_wait_for_replica_count') }}"
server_require_secure_transport: false
server_restart_primary: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restart_primary') }}"
server_restart_timeout: 120
server_stop_patience: 5
server_stop_budget: 15
server_stop_timeout: 600
server_cluster: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_cluster') }}"
server_gate_patience: 30
server_gate_settle: 3
server_automatic_clone: true
server_pin_addresses: true
server_archive_directory: /var/lib/lossless-mysql-ha/archive

# --- TLS ---
server_tls_ca_host: "{{ (__server_control_hosts + __server_host_names) | first }}"
server_tls_ca_days: 3650
server_tls_replace_ca: false
server_tls_ca_subject: "/O=lossless.mysql_ha/CN={{ __server_tls_ca_name | default('') }}"
server_tls_ca_cert: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_tls_ca_cert') }}"
server_tls_cert: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_tls_cert') }}"
server_tls_key: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_tls_key') }}"
server_tls_days: 397
server_tls_renew_before: 30
server_tls_names: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_tls_names') }}"
server_tls_virtual_addresses: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_vip_addresses') }}"

# --- encrypted tablespaces ---
server_keyring: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_keyring') }}"
server_keyring_file: /var/lib/mysql-keyring/component_keyring_file

# --- accounts ---
server_root_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_root_password') }}"
server_discard_old_passwords: false
server_account_host: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_account_host') }}"
server_admin_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_user') }}"
server_admin_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_password') }}"
server_manager_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_manager_user') }}"
server_manager_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_manager_password') }}"
server_monitor_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_monitor_user') }}"
server_monitor_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_monitor_password') }}"
server_reconcile_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_reconcile_user') }}"
server_reconcile_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_reconcile_password') }}"
server_keeper_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_keeper_user') }}"
server_keeper_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_keeper_password') }}"
server_clone_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_clone_user') }}"
server_clone_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_clone_password') }}"
# The stream and backup accounts are created only if their password is set.
server_stream_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_stream_user') }}"
server_stream_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_stream_password', optional=true) }}"
server_backup_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_backup_user') }}"
server_backup_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_backup_password', optional=true) }}"
server_replication_user_prefix: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_user_prefix') }}"
server_replication_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
# InnoDB Cluster accounts. The Router account is created only if its password is set.
server_innodb_cluster: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_innodb_cluster') }}"
server_group_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_group_user') }}"
server_group_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_group_password', optional=true) }}"
server_router_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_router_user') }}"
server_router_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_router_password', optional=true) }}"
