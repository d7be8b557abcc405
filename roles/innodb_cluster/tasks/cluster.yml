---
# Also an entry point.
- name: Cluster | Converge to the state {{ innodb_cluster_state ~ (' (dry run)' if __innodb_cluster_only_ask else '') }} # noqa: run-once[task] - one for all
  delegate_to: "{{ __innodb_cluster_control }}"
  run_once: true
  module_defaults:
    group/lossless.mysql_ha.all: "{{ __innodb_cluster_connection }}"
  lossless.mysql_ha.mysql_cluster:
    state: "{{ innodb_cluster_state }}"
    mode: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_group_mode') or omit }}"
    primary: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_primary') }}"
    remove: "{{ __innodb_cluster_leaving }}"
    expendable: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_expendable') }}"
    rebuild: "{{ __innodb_cluster_rebuild | default([]) }}"
    donor: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_donor') or omit }}"
    clone_bandwidth: "{{ query('lossless.mysql_ha.value', 'mysql_ha_clone_bandwidth') | reject('none') | first | default(omit) }}"
    # An operator who lets site restart an adopted primary has accepted an outage.
    migrate: >-
      {{ lookup('lossless.mysql_ha.value', 'mysql_ha_migrate')
         or (__server_adoption.stdout is defined and (__server_adoption.stdout | from_json).writable | length > 0
             and lookup('lossless.mysql_ha.value', 'mysql_ha_restart_primary')) }}
    # The group service joins instead: it compares GTID sets first, and can also bootstrap a group.
    # MySQL's own rejoin waits five minutes between two attempts, and cannot be interrupted during one.
    settings: >-
      {{ {'start_on_boot': 'OFF', 'autorejoin_tries': 0}
         | combine({'member_expel_timeout': lookup('lossless.mysql_ha.derived', 'detection').expel_timeout}
                   if mysql_ha_failure_timeout is defined else {})
         | combine(lookup('lossless.mysql_ha.value', 'innodb_cluster_settings')) }}
    writers: "{{ lookup('lossless.mysql_ha.value', 'innodb_cluster_writers') }}"
    recovery_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
    replication_ca: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_ca') }}"
    mysqlsh_user: "{{ innodb_cluster_mysqlsh_user }}"
    mysqlsh_password: "{{ innodb_cluster_mysqlsh_password | string }}"
    journal_directory: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_journal_directory') }}"
  check_mode: "{{ __innodb_cluster_only_ask }}"
  register: innodb_cluster_result
