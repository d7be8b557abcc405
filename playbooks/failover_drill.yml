---
# Injects a fault under load and proves that no acknowledged transaction was lost. The cluster is restored afterwards,
# so the drill can be repeated.
# If a manager monitors the cluster and will act, it fails over and the drill verifies the result. Otherwise, and for a
# switchover, the playbook runs the failover.
# Variables: drill_scenario (vars/drill_scenarios.yml); drill_endpoint (auto, haproxy, vip, write_ports);
# drill_fault_command and drill_heal_command (lists; {fault} and {host} are substituted) for faults that the controller
# injects.
# For an InnoDB Cluster: drill_scenario (primary_crash, primary_hang, switchover), drill_port (Router's read-write port).
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: failover_drill

- name: Run the failover drill
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control', topology='semi_sync') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml, vars/drill_scenarios.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  vars:
    drill_scenario: primary_crash
  tasks:
    - name: Run the drill once
      run_once: true
      ansible.builtin.include_tasks: tasks/drill.yml

- name: Run the InnoDB Cluster drill
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control', topology='innodb_cluster')[:1] }}"
  gather_facts: false
  vars_files: [vars/connection.yml, vars/drill_scenarios.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection', account='group') }}"
  vars:
    drill_scenario: primary_crash
    drill_addresses: [127.0.0.1]
    drill_port: 6446
    drill_observe: false
    drill_large_transactions: []
    drill_old: "{{ drill_before.primary }}"
    drill_step: "{{ drill_scenarios[drill_scenario].faults[0] }}"
  tasks:
    - name: Run the drill through Router
      ansible.builtin.include_tasks: tasks/group_drill.yml
