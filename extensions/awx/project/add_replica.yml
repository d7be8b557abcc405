---
- name: Add a replica
  ansible.builtin.import_playbook: lossless.mysql_ha.add_replica
