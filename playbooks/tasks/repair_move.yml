---
# Fails or switches over, as the playbooks of those names do.
- name: Move the primary
  ansible.builtin.include_tasks: "tasks/{{ 'group_switchover' if cluster_is_group else 'failover' }}.yml"
  vars:
    failover_mode: "{{ 'emergency' if repair_step.action == 'failover' else 'planned' }}"
    group_move: "{{ repair_step.action }}"
    mysql_ha_replace_primary: "{{ repair_step.variables['mysql_ha_replace_primary'] | default('') }}"
