---
- name: Restore one table into a staging table on the primary
  ansible.builtin.import_playbook: lossless.mysql_ha.recover_table
