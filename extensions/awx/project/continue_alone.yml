---
- name: Continue in one of two cities
  ansible.builtin.import_playbook: lossless.mysql_ha.continue_alone
