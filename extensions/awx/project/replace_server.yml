---
- name: Replace a permanently lost server
  ansible.builtin.import_playbook: lossless.mysql_ha.replace_server
