---
- name: Check that the replicas are consistent with the primary
  ansible.builtin.import_playbook: lossless.mysql_ha.consistency
