---
# Every variable is described in meta/argument_specs.yml. The mysql_ha_* variables are shared by all roles and playbooks
# of the collection; set them in group_vars to configure this role.

# --- monitored clusters ---
# The inventory's cluster. For several clusters, give a list; keys that an entry omits default to the values below.
manager_clusters:
  - "{{ lookup('lossless.mysql_ha.derived', 'manager_cluster') }}"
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
