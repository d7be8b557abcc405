---
- name: Rebuild the cluster from its backups, or roll it back
  ansible.builtin.import_playbook: lossless.mysql_ha.restore_cluster
