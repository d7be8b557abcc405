---
# A fault made on purpose under load, and the proof that nothing acknowledged was lost. Afterwards the cluster is what it
# was before, so that the drill can be run again and again.
# Where a manager watches the cluster and will act, it fails over and the drill judges its result; otherwise, and for a
# switchover, the playbook runs the failover.
# Variables: drill_scenario (vars/drill_scenarios.yml); drill_endpoint (auto, haproxy, vip, write_ports);
# drill_fault_command and drill_heal_command (lists; {fault} and {host} are filled in) for faults that the controller makes.
- name: Who takes part
  hosts: all
  gather_facts: false

- name: Failover drill
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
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
