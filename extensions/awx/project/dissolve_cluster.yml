---
- name: Convert an InnoDB Cluster back to semi-sync replication
  ansible.builtin.import_playbook: lossless.mysql_ha.dissolve_cluster
