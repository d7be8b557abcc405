---
- name: Replace the data of members with a clone
  ansible.builtin.import_playbook: lossless.mysql_ha.rebuild
