---
# On a control host: shows the status of the restored cluster with the RPO and RTO, and writes them as a report.
- name: Read the topology
  lossless.mysql_ha.mysql_topology_info:
  register: mysql_ha_topology

- name: Report the restore
  vars:
    restore_result: "{{ migration_last if restore_is_migration else hostvars[restore_hosts | first].restore_finished }}"
    restore_enabled: >-
      {{ restore_hosts | map('extract', hostvars, 'restore_events') | selectattr('events', 'defined')
         | map(attribute='events') | flatten }}
    restore_has_new_ca: >-
      {{ lookup('lossless.mysql_ha.value', 'mysql_ha_ca') == ''
         and (hostvars[restore_source].__server_ca_is_new is defined or hostvars[restore_source].__server_ca_distributed | default({}) is changed) }}
    restore_summary: >-
      {{ (migration_summary if restore_is_migration
          else (restore_plan.plan if restore_plan.checkpoint.phase == 'finished' else []) + restore_result.summary)
         + (['The CA is new. Give /etc/lossless-mysql-ha/tls/ca.pem to every client that verifies certificates.'] if restore_has_new_ca else [])
         + (['Enabled events: ' ~ restore_enabled | join(', ') ~ '.'] if restore_enabled else [])
         + (['Not members: ' ~ restore_lost | join(', ') ~ '. To reuse such a host, see docs/disaster-recovery.md.'] if restore_lost else []) }}
  block:
    - name: Write the report
      ansible.builtin.include_tasks: artifact.yml
      vars:
        artifact_name: "{{ 'migrate_in' if restore_is_migration else 'restore_cluster' }}"
        artifact_title: "{{ 'Migration' if restore_is_migration else 'Cluster restored' }}"
        artifact_good: "{{ mysql_ha_topology.health.redundant }}"
        artifact: >-
          {{ {'kind': 'restore_cluster', 'verdict': mysql_ha_topology.verdict, 'at': mysql_ha_topology.observed_at,
              'summary': restore_summary + mysql_ha_topology.summary, 'reasons': mysql_ha_topology.reasons,
              'restore': restore_result.restore, 'topology': mysql_ha_topology} }}

    - name: Show the result
      ansible.builtin.debug:
        msg: "{{ mysql_ha_topology.summary + restore_summary }}"
