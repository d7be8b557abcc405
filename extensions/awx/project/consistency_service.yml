---
- name: Schedule the consistency checks
  ansible.builtin.import_playbook: lossless.mysql_ha.consistency_service
