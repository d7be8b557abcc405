---
# Every variable is described in meta/argument_specs.yml. The mysql_ha_* variables are shared by all roles of the
# collection; set them in group_vars to configure this role.
vip_addresses: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_vip_addresses') }}"
vip_interface: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_vip_interface') }}"
vip_mode: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_vip_mode') }}"

# --- write port, health checks and hook (docs/routing.md) ---
vip_write_port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_write_port') }}"
vip_health_port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_health_port') }}"
vip_health_address: ""
vip_hook: []
vip_hook_timeout: 30
vip_hook_interval: 60

# --- the local server ---
vip_mysql_client_port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_port') }}"
vip_mysql_host: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_address') }}"
vip_mysql_port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_port') }}"
vip_keeper_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_keeper_user') }}"
vip_keeper_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_keeper_password') }}"
vip_ca_cert: /etc/lossless-mysql-ha/tls/ca.pem

# --- self-fencing (see the README) ---
vip_self_fence: true
vip_restart_deposed: true
vip_spared_users:
  - "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_user') }}"
  - "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_manager_user') }}"
  - "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_monitor_user') }}"
  - "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_reconcile_user') }}"
  - "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_clone_user') }}"
vip_replication_user_prefix: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_user_prefix') }}"

# --- durations in seconds; they are validated against each other (see the README) ---
vip_tick: 0.02
vip_heartbeat_interval: "{{ lookup('lossless.mysql_ha.derived', 'detection').heartbeat }}"
vip_lease: "{{ lookup('lossless.mysql_ha.derived', 'detection').lease }}"
vip_probe_wait: 0.03
vip_failover_notice: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_failure_timeout') | float }}"
vip_watchdog: "{{ lookup('lossless.mysql_ha.derived', 'detection').watchdog }}"

# --- the host ---
# The __vip_ variables come from vars/<OS family>.yml, which is loaded after argument validation.
vip_packages: >-
  {{ __vip_packages | default([])
     + (__vip_write_port_packages | default([]) if __vip_write_port | int else ['nftables'] if __vip_addresses else [])
     + (__vip_dns_hook_packages | default([]) if __vip_uses_dns_hook else []) }}
vip_python: "{{ __vip_python | default('/usr/bin/python3') }}"
vip_verify_timeout: 10
