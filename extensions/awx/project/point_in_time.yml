---
- name: Run a point-in-time recovery (PITR) on the backup host
  ansible.builtin.import_playbook: lossless.mysql_ha.point_in_time
