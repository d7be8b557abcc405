---
- name: Remove the collection, and keep MySQL and its data
  ansible.builtin.import_playbook: lossless.mysql_ha.uninstall
