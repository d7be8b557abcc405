---
- name: Inject a fault under load and verify the failover
  ansible.builtin.import_playbook: lossless.mysql_ha.failover_drill
