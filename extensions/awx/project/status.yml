---
- name: Show the cluster status
  ansible.builtin.import_playbook: lossless.mysql_ha.status
