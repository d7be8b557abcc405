---
- name: Switch over to a new primary (planned)
  ansible.builtin.import_playbook: lossless.mysql_ha.switchover
