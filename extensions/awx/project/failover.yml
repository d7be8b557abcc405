---
- name: Fail over from a failed primary
  ansible.builtin.import_playbook: lossless.mysql_ha.failover
