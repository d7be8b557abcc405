---
- name: Report the rows that a city has lost, and rejoin it as the standby
  ansible.builtin.import_playbook: lossless.mysql_ha.rejoin_city
