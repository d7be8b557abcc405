---
# Moves the primary to the standby city without loss; the cities exchange roles (docs/standby.md).
#   -e mysql_ha_to_city=CITY
- name: Load the inventory variables, and check the topology
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: move_city
  tasks:
    - name: Require semi-sync
      ansible.builtin.import_tasks: tasks/require_topology.yml
      vars:
        required_topology: semi_sync
        required_instead: Run the playbook lossless.mysql_ha.switchover.

- name: Move to the standby city
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Register the standby's servers, switch over, and deregister the others
      run_once: true
      vars:
        failover_mode: move_city
      ansible.builtin.include_tasks: tasks/failover.yml
