---
- name: Rejoin the old primary as a replica
  ansible.builtin.import_playbook: lossless.mysql_ha.rejoin
