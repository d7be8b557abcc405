---
- name: Switch over to the second server
  ansible.builtin.import_playbook: lossless.mysql_ha.switchover
  vars:
    mysql_ha_primary: "{{ groups.mysql[1] }}"
