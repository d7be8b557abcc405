---
- name: Let the last server take writes alone
  ansible.builtin.import_playbook: lossless.mysql_ha.last_server
