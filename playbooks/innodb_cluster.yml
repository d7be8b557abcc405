---
# Deploys an InnoDB Cluster on empty hosts, or converts a semi-sync cluster (docs/innodb-cluster.md). Safe to run again.
# It is site without the Routers.
- name: Load the inventory variables, and check the topology
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: innodb_cluster
  tasks:
    - name: Require an InnoDB Cluster
      ansible.builtin.import_tasks: tasks/require_topology.yml
      vars:
        required_topology: innodb_cluster
        required_instead: >-
          Set mysql_ha_innodb_cluster to true for all hosts, or run the playbook lossless.mysql_ha.site for semi-sync.

- name: Deploy the InnoDB Cluster
  ansible.builtin.import_playbook: site.yml
  vars:
    site_report: innodb_cluster
    site_deploys_routers: false
