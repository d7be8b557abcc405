---
# On the database hosts: stops the old cluster, archives the rest of its binlog, restores the backup, and only then
# deletes the old data. If no host has data, the restore continues in the background.
- name: Stop the old cluster
  vars:
    restore_runs: "{{ restore_inspected.host.running and inventory_hostname in restore_plan.overwritten }}"
    restore_old_states: >-
      {{ restore_plan.overwritten | map('extract', hostvars, 'restore_old_state') | list }}
    restore_is_last: "{{ inventory_hostname == restore_plan.binlog_source }}"
  block:
    - name: Stop the services that route clients to the server or reopen it
      ansible.builtin.include_tasks: restore_stop_units.yml
      vars:
        restore_units: [lossless-mysql-ha-keeper, lossless-mysql-ha-rejoin, lossless-mysql-ha-group]

    - name: Stop all writes
      lossless.mysql_ha.mysql_restore_member:
        state: fenced
      module_defaults:
        lossless.mysql_ha.mysql_restore_member: "{{ restore_member_defaults }}"
      vars: &with_pymysql {ansible_python_interpreter: "{{ server_python }}"}
      register: restore_fenced
      when: restore_runs

    - name: Apply the relay log of the most advanced replica, if the primary is gone
      lossless.mysql_ha.mysql_restore_member:
        state: applied
      module_defaults:
        lossless.mysql_ha.mysql_restore_member: "{{ restore_member_defaults }}"
      vars: *with_pymysql
      register: restore_applied
      when: restore_is_last and not restore_fenced.host.primary and not restore_is_copy

    - name: Record the final state of the server
      ansible.builtin.set_fact:
        restore_old_state: "{{ restore_applied.host | default(restore_fenced.host) | default(restore_inspected.host) }}"

    - name: Archive the remaining binlog
      when: not restore_is_copy
      run_once: true
      delegate_to: "{{ restore_source }}"
      block:
        - name: Stop the binlog archiver
          ansible.builtin.include_tasks:
            file: restore_stop_units.yml
            apply: {delegate_to: "{{ restore_source }}", run_once: true}
          vars:
            restore_units: [lossless-mysql-ha-stream]

        - name: Read the rest of the binlog from the old cluster
          lossless.mysql_ha.mysql_restore_cluster:
            state: archived
            checkpoint: "{{ restore_plan.checkpoint }}"
            hosts: "{{ restore_old_states }}"
            accounts: "{{ restore_accounts }}"
            passwords: "{{ __server_passwords }}"
          module_defaults:
            lossless.mysql_ha.mysql_restore_cluster: "{{ restore_module_defaults }}"
          become: true
          become_user: lossless-mysql-backup
          vars: {ansible_remote_tmp: /tmp}
          register: restore_archived

    # The primary stops last, so that neither the manager nor the group finds a replica to promote.
    - name: Stop mysqld
      ansible.builtin.include_tasks: restore_stop_units.yml
      loop: [false, true]
      loop_control:
        loop_var: restore_last_turn
      vars:
        restore_units: "{{ [__server_unit] if inventory_hostname in restore_plan.wiped and restore_is_last == restore_last_turn else [] }}"

- name: Check that no other host holds a VIP
  when: lookup('lossless.mysql_ha.value', 'mysql_ha_vip_mode') == 'layer2' and not restore_is_group
  run_once: true
  block:
    # The kernel removes the VIP of a keeper that was killed when its lease ends.
    - name: Probe for the holders of the VIPs
      lossless.mysql_ha.mysql_vip:
        address: "{{ restore_vip }}"
        interface: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_vip_interface') }}"
        state: probed
      loop: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_vip_addresses') }}"
      loop_control:
        loop_var: restore_vip
      register: restore_probed
      until: restore_probed.answered_by | default([]) | length == 0
      retries: 3
      delay: 1
      ignore_errors: true

    - name: Refuse a VIP that is in use
      ansible.builtin.assert:
        that: restore_taken | length == 0
        fail_msg: >-
          Another host holds the VIP {{ restore_taken | map(attribute='address') | join(', ') }}
          ({{ restore_taken | map(attribute='answered_by') | flatten | unique | join(', ') }}).
          {{ 'Give the copy its own mysql_ha_vip_addresses.' if restore_is_copy else 'Power off that old member.' }}
          Then run the playbook again. No data was overwritten.
        quiet: true
      vars:
        restore_taken: "{{ restore_probed.results | selectattr('answered_by', 'defined') | selectattr('answered_by') | list }}"

- name: Archive the transactions that survive only in log files
  ansible.builtin.include_tasks: restore_salvage.yml
  when: not restore_is_copy

- name: Restore the backup on the backup host
  ansible.builtin.include_tasks: restore_donor.yml
  vars:
    restore_waits: "{{ restore_plan.overwritten | length > 0 }}"

- name: Delete the old data
  lossless.mysql_ha.mysql_restore_member:
    state: wiped
    checkpoint: "{{ restore_recovered.checkpoint | default(restore_plan.checkpoint) }}"
    archived: "{{ restore_recovered.archived | default('') }}"
    archive_directory: "{{ server_archive_directory }}"
  module_defaults:
    lossless.mysql_ha.mysql_restore_member: "{{ restore_member_defaults }}"
  when: inventory_hostname in restore_plan.wiped
