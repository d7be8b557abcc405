---
- name: Update and reboot the hosts, one at a time
  ansible.builtin.import_playbook: lossless.mysql_ha.rolling_restart
