---
- name: Recover an InnoDB Cluster from an outage
  ansible.builtin.import_playbook: lossless.mysql_ha.recover_cluster
