---
# Finds everything in the inventory that would stop a restore halfway, and reads each database host. Changes no data.
- name: Record the start, for the RTO
  ansible.builtin.set_fact:
    restore_began: "{{ now().timestamp() }}"
  run_once: true

- name: Gather the facts
  ansible.builtin.setup:
  ignore_unreachable: true
  # Without this, any_errors_fatal would end the run at an unreachable host despite ignore_unreachable.
  ignore_errors: true
  register: restore_reached

- name: Stop if the facts could not be gathered
  ansible.builtin.fail:
    msg: "Cannot gather the facts of {{ inventory_hostname }}, for the reason above. Nothing was changed."
  when: restore_reached is not unreachable and restore_reached is failed

- name: Check that every database host is reachable
  ansible.builtin.assert:
    that: restore_unreachable | length == 0
    fail_msg: >-
      Cannot reach {{ restore_unreachable | join(', ') }}. Replace a lost host in the inventory, or make sure that it
      stays off and add -e mysql_ha_restore_lost={{ (restore_lost + restore_unreachable) | join(',') }}. Nothing was changed.
    quiet: true
  vars:
    restore_unreachable: >-
      {{ ansible_play_hosts | zip(ansible_play_hosts | map('extract', hostvars, 'restore_reached'))
         | selectattr('1.unreachable', 'defined') | map('first') | list }}
  run_once: true

- name: Check the inventory
  ansible.builtin.assert:
    that: restore_problems | length == 0
    fail_msg: "{{ restore_problems | join(' ') }} Nothing was changed."
    quiet: true
  vars:
    restore_voters: "{{ query('lossless.mysql_ha.members') | selectattr('acknowledges') | list | length }}"
    restore_k: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_wait_for_replica_count') }}"
    restore_problems: >-
      {{ (['--limit excludes database hosts, and a restore replaces all of them. Name hosts that are down in mysql_ha_restore_lost.']
          if restore_hosts | difference(ansible_play_hosts) else [])
       + (['The inventory has no backup host: put the host with the repository, or a new one, into the group mysql_backup.']
          if restore_source == '' else
          ['mysql_ha_restore_from names ' ~ restore_source ~ ', which is not in the inventory.'] if restore_source not in groups.all else
          [restore_source ~ ' is not a backup host of ' ~ restore_cluster_name ~ '. To copy another cluster, set mysql_ha_restore_from_cluster.']
          if not restore_is_copy and restore_source not in restore_own_backup_hosts else
          [restore_source ~ ' has the repository of ' ~ restore_source_cluster ~ ', and cannot be a backup host of the copy too.'
           ~ ' Remove it from the group mysql_backup in the inventory of the copy.']
          if restore_is_copy and restore_source in restore_own_backup_hosts and not restore_is_migration
             and not hostvars[restore_source].backup_restore_from_directory | default('')
          else [])
       + (['Set mysql_ha_source_host to the address of the server to migrate.']
          if restore_is_migration and lookup('lossless.mysql_ha.value', 'mysql_ha_source_host') == '' else [])
       + ([restore_voters ~ ' semi-sync members cannot acknowledge a commit with k=' ~ restore_k
           ~ '. Add hosts, or lower mysql_ha_wait_for_replica_count.'] if not restore_is_group and restore_voters | int <= restore_k | int else []) }}
  run_once: true

- name: Load the server variables
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: variables
    public: true

- name: Read what the host holds
  lossless.mysql_ha.mysql_restore_member:
    state: inspected
  module_defaults:
    lossless.mysql_ha.mysql_restore_member: "{{ restore_member_defaults }}"
  vars:
    ansible_python_interpreter: "{{ server_python }}"
  register: restore_inspected

# The role checks them anyway, but only after the old data is gone.
- name: Check the variables of the servers
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: preflight
  when: restore_inspections | selectattr('has_files') | list | length > 0

- name: Record the host with the repository, and the paths on this host
  ansible.builtin.set_fact:
    restore_repository_host: "{{ restore_source }}"
    restore_host_paths: "{{ restore_member_defaults }}"
