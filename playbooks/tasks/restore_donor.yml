---
# From a play on the database hosts: restores the backup as clone donor. Variable: restore_waits.
- name: "Restore the backup as clone donor {{ '' if restore_waits else 'in the background' }}"
  lossless.mysql_ha.mysql_restore_cluster:
    state: restored
    wait: "{{ restore_waits }}"
    checkpoint: "{{ restore_plan.checkpoint }}"
    hosts: "{{ restore_inspections }}"
    accounts: "{{ restore_accounts }}"
    passwords: "{{ __server_passwords }}"
    replication_user_prefix: "{{ server_replication_user_prefix }}"
  module_defaults:
    lossless.mysql_ha.mysql_restore_cluster: "{{ restore_module_defaults }}"
  run_once: true
  delegate_to: "{{ restore_source }}"
  become: true
  become_user: lossless-mysql-backup
  vars: {ansible_remote_tmp: /tmp}
  register: restore_donor
