---
# Removes the hosts of mysql_ha_restore_lost from the database hosts, for the rest of this run.
- name: Record the remaining database hosts
  ansible.builtin.set_fact:
    restore_left_out: "{{ restore_all_members | selectattr('name', 'in', restore_lost_names) | list }}"
    mysql_ha_hosts: "{{ restore_all_members | map(attribute='name') | reject('in', restore_lost_names) | list }}"
  vars:
    restore_lost_names: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_lost') }}"
    restore_all_members: "{{ query('lossless.mysql_ha.members') }}"
  run_once: true

- name: Check that the lost hosts are left out
  ansible.builtin.assert:
    that: restore_still_listed | length == 0
    fail_msg: >-
      Cannot leave out {{ restore_still_listed | join(', ') }}, because mysql_ha_hosts is set with -e, or
      mysql_ha_members lists them. Leave them out there, as in -e 'mysql_ha_hosts=GROUP:!NAME'.
      Nothing was changed.
    quiet: true
  vars:
    restore_still_listed: >-
      {{ query('lossless.mysql_ha.members') | map(attribute='name')
         | select('in', lookup('lossless.mysql_ha.value', 'mysql_ha_restore_lost')) | list }}
  run_once: true
