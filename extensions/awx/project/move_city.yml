---
- name: Move the primary to the standby city (planned)
  ansible.builtin.import_playbook: lossless.mysql_ha.move_city
