---
- name: Deploy a lossless cluster
  ansible.builtin.import_playbook: lossless.mysql_ha.site

- name: Make the first server the primary, so that the switchover has work to do
  ansible.builtin.import_playbook: lossless.mysql_ha.switchover
  vars:
    mysql_ha_primary: "{{ groups.mysql[0] }}"
