---
# Carries restore_chunk from its host to the backup host. It holds row data, so only an error's message is shown.
- name: Read a chunk of the surviving logs
  lossless.mysql_ha.mysql_restore_member:
    state: read
    ranges: "{{ restore_chunk.ranges }}"
  module_defaults:
    lossless.mysql_ha.mysql_restore_member: "{{ restore_member_defaults }}"
  run_once: true
  delegate_to: "{{ restore_chunk.host }}"
  no_log: true
  ignore_errors: true
  register: restore_read

- name: Store the chunk on the backup host
  lossless.mysql_ha.mysql_restore_cluster:
    state: received
    checkpoint: "{{ restore_plan.checkpoint }}"
    offset: "{{ restore_chunk.offset }}"
    data: "{{ restore_read.data | string }}"
  module_defaults:
    lossless.mysql_ha.mysql_restore_cluster: "{{ restore_module_defaults }}"
  run_once: true
  delegate_to: "{{ restore_source }}"
  become: true
  become_user: lossless-mysql-backup
  vars: {ansible_remote_tmp: /tmp}
  no_log: true
  ignore_errors: true
  register: restore_received
  when: restore_read is not failed

- name: Stop if the chunk was not transferred
  ansible.builtin.fail:
    msg: >-
      Cannot transfer the logs of {{ restore_chunk.host }} to {{ restore_source }}:
      {{ restore_read.msg | default(restore_received.msg) }}.
      {{ restore_received.next_step | default('Run the playbook again. No data was overwritten.') }}
  run_once: true
  when: restore_read is failed or restore_received is failed
