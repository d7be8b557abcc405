---
- name: Plan the layout
  ansible.builtin.import_playbook: lossless.mysql_ha.layout
