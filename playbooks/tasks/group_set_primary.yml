---
# Moves the primary of an InnoDB Cluster, and sets group_switched. Variables: group_tolerates, refusal codes that do not fail;
# group_move, switchover (default) or failover.
- name: Check write access to the failover journal
  ansible.builtin.include_tasks: as_root.yml
  vars:
    as_root_for: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_journal_directory') }}"

- name: Make another member the primary
  become: "{{ as_root }}"
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection', account='group') }}"
  lossless.mysql_ha.mysql_cluster:
    state: "{{ 'failed_over' if group_move | default('') == 'failover' else 'switched_over' }}"
    primary: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_primary') }}"
    replace_primary: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replace_primary') }}"
    block_budget: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_block_budget') }}"
    recovery_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
    journal_directory: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_journal_directory') }}"
  register: group_switched
  failed_when: group_switched is failed and group_switched.code | default('') not in group_tolerates | default([])
