---
- name: Check the inventory
  ansible.builtin.import_playbook: lossless.mysql_ha.validate
