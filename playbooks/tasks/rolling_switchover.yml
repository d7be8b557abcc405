---
# Moves the primary away from the host whose turn is last. Variable: rolling_is_due, whether that host will restart.
- name: Find the current primary
  run_once: true
  lossless.mysql_ha.mysql_topology_info:
  register: upgrade_topology

- name: Switch over
  run_once: true
  vars:
    failover_mode: planned
    # A group accepts only a primary of its oldest release. Otherwise it elects one when the old primary leaves.
    group_tolerates: [switchover_target_too_new, no_switchover_target]
  ansible.builtin.include_tasks: "{{ 'group_set_primary' if cluster_is_group else 'failover' }}.yml"
  when:
    - not ansible_check_mode
    - upgrade_topology.primary in groups.upgraded_last
    - rolling_is_due
