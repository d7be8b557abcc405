---
- name: Restore a schema into a staging schema on the primary
  ansible.builtin.import_playbook: lossless.mysql_ha.recover_schema
