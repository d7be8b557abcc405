---
# Resumes writes in one of two cities, after an operator has made sure that the other takes none (docs/runbook.md).
#   -e mysql_ha_continue_in=CITY -e mysql_ha_decided_by=NAME
- name: Load the inventory variables, and check the topology
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: continue_alone
  tasks:
    - name: Require semi-sync
      ansible.builtin.import_tasks: tasks/require_topology.yml
      vars:
        required_topology: semi_sync
        required_instead: >-
          To continue without the members of a lost city, run the playbook lossless.mysql_ha.recover_cluster with -e
          mysql_ha_accept_data_loss=YOUR_NAME.

- name: Find the control hosts that are reachable
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Leave out the unreachable hosts
      ansible.builtin.include_tasks: tasks/find_unreachable.yml

- name: Continue in one city
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control', reachable=true) }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Lower k, and fail over if the primary is elsewhere
      run_once: true
      vars:
        failover_mode: continue_alone
      ansible.builtin.include_tasks: tasks/failover.yml
