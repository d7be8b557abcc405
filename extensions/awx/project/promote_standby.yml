---
- name: Promote the standby city by force
  ansible.builtin.import_playbook: lossless.mysql_ha.promote_standby
