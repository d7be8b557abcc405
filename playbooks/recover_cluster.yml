---
# Recovers an InnoDB Cluster from an outage, with every member that can join. Ansible does not need to reach any
# database host.
# Variables: mysql_ha_accept_data_loss, mysql_ha_expendable (members that may be overwritten).
- name: Load the inventory variables, and check the topology
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: recover_cluster
  tasks:
    - name: Require an InnoDB Cluster
      ansible.builtin.import_tasks: tasks/require_topology.yml
      vars:
        required_topology: innodb_cluster
        required_unless_set: mysql_ha_group_password
        required_instead: >-
          Run the playbook lossless.mysql_ha.failover if the primary is lost, or lossless.mysql_ha.site after all
          servers were down.

- name: Recover the cluster
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control')[:1] }}"
  gather_facts: false
  vars_files: [vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection', account='group') }}"
  tasks:
    - name: Run the recovery
      ansible.builtin.include_tasks: tasks/recover_cluster.yml

    - name: Show the cluster status
      ansible.builtin.include_tasks: tasks/status.yml
      vars:
        status_name: recover_cluster
        status_title: "Recovery of the cluster{{ '; zero loss ' ~ cluster_recovered.zero_loss if cluster_recovered.zero_loss else '' }}"
