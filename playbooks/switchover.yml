---
# Planned switchover of a healthy cluster to a new primary. Variables: mysql_ha_primary (default auto).
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: switchover

- name: Run a planned switchover
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Switch over
      run_once: true
      vars:
        failover_mode: planned
      ansible.builtin.include_tasks: tasks/failover.yml
      when: not cluster_is_group

    - name: Switch over within the group
      run_once: true
      ansible.builtin.include_tasks: tasks/group_switchover.yml
      when: cluster_is_group
