---
- name: Give the writes back to the source of a migration
  ansible.builtin.import_playbook: lossless.mysql_ha.migrate_back
