---
# From a play on the database hosts, whose servers have stopped: appends to the archive what only log files have, and
# keeps a copy of the files with anything that cannot be used.
- name: Read the logs, now that nothing writes to them
  ansible.builtin.include_tasks: restore_scan.yml
  vars:
    restore_archive_end: "{{ restore_archived.archive_end }}"
    restore_stopped_servers: "{{ restore_plan.overwritten }}"
    restore_needs_witnesses: "{{ hostvars[restore_source].restore_surveyed.needs_witnesses or not restore_archived.checkpoint.complete }}"

- name: Choose the transactions that continue the archive
  lossless.mysql_ha.mysql_restore_cluster:
    state: selected
    checkpoint: "{{ restore_plan.checkpoint }}"
    archive_end: "{{ restore_archived.archive_end }}"
    logs: "{{ restore_logs }}"
  module_defaults:
    lossless.mysql_ha.mysql_restore_cluster: "{{ restore_module_defaults }}"
  run_once: true
  delegate_to: "{{ restore_source }}"
  become: true
  become_user: lossless-mysql-backup
  vars: {ansible_remote_tmp: /tmp}
  register: restore_selected

- name: Keep the log files that cannot be used
  lossless.mysql_ha.mysql_restore_member:
    state: kept
    checkpoint: "{{ restore_plan.checkpoint }}"
    paths: "{{ restore_selected.unusable_files[restore_log_host] }}"
    archive_directory: "{{ hostvars[restore_log_host].server_archive_directory | default(omit) }}"
  module_defaults:
    lossless.mysql_ha.mysql_restore_member: "{{ restore_log_host_defaults }}"
  loop: "{{ restore_selected.unusable_files | list }}"
  loop_control:
    loop_var: restore_log_host
  delegate_to: "{{ restore_log_host }}"
  run_once: true

- name: Transfer the transactions to the backup host
  ansible.builtin.include_tasks: restore_transfer.yml
  loop: "{{ restore_selected.chunks }}"
  loop_control:
    loop_var: restore_chunk
    label: "{{ restore_chunk.host }}"

- name: Append the transactions to the archived binlog
  lossless.mysql_ha.mysql_restore_cluster:
    state: recovered
    checkpoint: "{{ restore_plan.checkpoint }}"
    archive_end: "{{ restore_archived.archive_end }}"
    logs: "{{ restore_logs }}"
  module_defaults:
    lossless.mysql_ha.mysql_restore_cluster: "{{ restore_module_defaults }}"
  run_once: true
  delegate_to: "{{ restore_source }}"
  become: true
  become_user: lossless-mysql-backup
  vars: {ansible_remote_tmp: /tmp}
  register: restore_recovered
