---
# Every variable is described in meta/argument_specs.yml. The values of mysql_ha_* are shared by all roles.
haproxy_state: present
haproxy_cluster: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_cluster') }}"
haproxy_members: "{{ query('lossless.mysql_ha.members') }}"

# --- endpoints ---
haproxy_listen_addresses: []
haproxy_writer_port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_haproxy_writer_port') }}"
haproxy_reader_port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_haproxy_reader_port') }}"
haproxy_max_connections: 4096
haproxy_wait_for_primary: 15.0

# --- the report for the managers; -1 and "" derive the values ---
haproxy_report_port: -1
haproxy_report_address: ""

# --- health checks; durations in seconds ---
haproxy_check_interval: "{{ lookup('lossless.mysql_ha.derived', 'detection').check_interval }}"
haproxy_check_failures: "{{ lookup('lossless.mysql_ha.derived', 'detection').check_failures }}"
haproxy_max_replica_lag: 5.0
haproxy_dead_peer_timeout: 30

# --- the host ---
haproxy_packages: "{{ __haproxy_packages }}"
haproxy_program: /usr/sbin/haproxy
haproxy_python: "{{ __haproxy_python }}"
haproxy_verify_timeout: 15
