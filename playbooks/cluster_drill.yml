---
# The playbook failover_drill for an InnoDB Cluster only, with a report of its own name.
# Variables: drill_scenario (primary_crash, primary_hang, switchover), drill_port (Router's read-write port).
- name: Load the inventory variables, and check the topology
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: cluster_drill
  tasks:
    - name: Require an InnoDB Cluster
      ansible.builtin.import_tasks: tasks/require_topology.yml
      vars:
        required_topology: innodb_cluster
        required_unless_set: mysql_ha_group_password
        required_instead: >-
          Run the playbook lossless.mysql_ha.failover_drill.

- name: Run the drill
  ansible.builtin.import_playbook: failover_drill.yml
  vars:
    drill_report_name: cluster_drill
    mysql_ha_innodb_cluster: true
