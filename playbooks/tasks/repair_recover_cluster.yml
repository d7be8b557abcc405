---
# Recovers an InnoDB Cluster, as the playbook recover_cluster does.
- name: Recover the cluster with the group's account
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection', account='group') }}"
  block:
    - name: Run the recovery
      ansible.builtin.include_tasks: tasks/recover_cluster.yml
