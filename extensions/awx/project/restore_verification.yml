---
- name: Restore a backup and compare it with the primary
  ansible.builtin.import_playbook: lossless.mysql_ha.restore_verification
