---
# Every variable is described in meta/argument_specs.yml. The mysql_ha_* variables are shared by all roles and playbooks
# of the collection; set them in group_vars to configure this role.

# --- monitored clusters ---
# The inventory's cluster. For several clusters, give a list; keys that an entry omits default to the values below.
manager_clusters:
  - name: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_cluster') }}"
    members: >-
      {{ query('lossless.mysql_ha.members')
         + query('lossless.mysql_ha.members', witnesses=true) | map('combine', {'witness': true}) | list }}
    acknowledgement: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_acknowledgement') }}"
    lower_k: >-
      {{ 'to_remaining' if lookup('lossless.mysql_ha.value', 'mysql_ha_lower_k') == 'to_remaining'
         else lookup('lossless.mysql_ha.value', 'manager_cluster_defaults').lower_k | default('never') }}
    block_budget: >-
      {{ lookup('lossless.mysql_ha.value', 'manager_cluster_defaults').block_budget
         | default(lookup('lossless.mysql_ha.value', 'mysql_ha_block_budget')) }}
    switchover_timeout: >-
      {{ lookup('lossless.mysql_ha.value', 'manager_cluster_defaults').switchover_timeout
         | default(lookup('lossless.mysql_ha.value', 'mysql_ha_switchover_timeout')) }}
    max_failover_lag: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_max_failover_lag') }}"
    max_write_stall: >-
      {{ lookup('lossless.mysql_ha.value', 'manager_cluster_defaults').max_write_stall
         | default(lookup('lossless.mysql_ha.value', 'mysql_ha_max_write_stall')) }}
    innodb_cluster: >-
      {{ lookup('lossless.mysql_ha.value', 'mysql_ha_innodb_cluster')
         or query('lossless.mysql_ha.hosts', 'database', optional=true, skippable=true, topology='innodb_cluster') | length > 0 }}
    layout: "{{ lookup('lossless.mysql_ha.layout', for_manager=true) }}"
manager_cluster_defaults: {}
manager_forget_clusters: true

# --- default accounts of the manager and the replicas ---
manager_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_manager_user') }}"
manager_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_manager_password') }}"
manager_ca_cert: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_ca_cert') }}"
manager_replication_user_prefix: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_user_prefix') }}"
manager_replication_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
manager_replication_ca: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_ca') }}"

# --- behaviour ---
manager_tick: "{{ lookup('lossless.mysql_ha.derived', 'detection').tick }}"
manager_dry_run: false
manager_recoveries_at_once: 4
# Shared with the modules that run on this host, so that either can resume a failover that the other started.
manager_journal_directory: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_journal_directory') }}"

# --- HTTP service ---
manager_listen_address: 127.0.0.1
manager_listen_port: 8306
manager_token: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_manager_token') }}"
manager_tokens: {}
manager_https_address: ""
manager_https_port: 8305
manager_tls_names: []

# --- the host ---
# The __manager_ variables come from vars/<OS family>.yml, which is loaded after argument validation.
manager_packages: "{{ __manager_packages | default([]) }}"
manager_python: "{{ __manager_python | default('/usr/bin/python3') }}"
manager_start_timeout: 30
