---
# Emergency failover from a primary that has failed or is partitioned. Variables: mysql_ha_primary (default auto),
# mysql_ha_accept_data_loss (the operator's name), mysql_ha_lower_k.
- name: Load the inventory variables
  hosts: all
  gather_facts: false

- name: Run an emergency failover
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Fail over
      run_once: true
      vars:
        failover_mode: emergency
      ansible.builtin.include_tasks: tasks/failover.yml
