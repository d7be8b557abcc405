---
# Requires a healthy cluster, and puts its primary into the group upgraded_last. Variable: rolling_action, a verb.
- name: Read the topology
  run_once: true
  lossless.mysql_ha.mysql_topology_info:
  register: upgrade_topology

- name: Check that the cluster is healthy
  run_once: true
  ansible.builtin.assert:
    that: upgrade_topology.health.serving and cluster_is_group == (upgrade_topology.innodb_cluster is defined)
    fail_msg: >-
      Cannot {{ rolling_action }}: the cluster is {{ ([upgrade_topology.verdict] + upgrade_topology.reasons) | join('; ') }}.
      {{ 'Fix that first' if cluster_is_group == (upgrade_topology.innodb_cluster is defined)
         else 'mysql_ha_innodb_cluster does not match the servers. Correct it' }}, then run the playbook again. Nothing was changed.
    quiet: true

- name: Check that the primary is in the inventory
  run_once: true
  ansible.builtin.assert:
    that: upgrade_topology.primary in query('lossless.mysql_ha.hosts', 'database')
    fail_msg: >-
      Cannot {{ rolling_action }}: the primary, {{ upgrade_topology.primary }}, is not a database host of the inventory. Add it
      to the inventory first. Nothing was changed.
    quiet: true

- name: Schedule the primary last
  ansible.builtin.add_host:
    name: "{{ upgrade_topology.primary }}"
    groups: [upgraded_last]
  changed_when: false
