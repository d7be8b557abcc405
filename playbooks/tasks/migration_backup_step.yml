---
# Runs one step of a migration on the backup host, which must get no password of the members.
# Variables: migration_backup_state; migration_newer_copy (optional), the member's checkpoint.
- name: "Run the migration step on the backup host: {{ migration_backup_state }}"
  lossless.mysql_ha.mysql_migration:
    state: "{{ migration_backup_state }}"
    source_host: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_source_host') }}"
    source_port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_source_port') }}"
    source_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_source_user') }}"
    source_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_source_password') }}"
    source_ca: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_source_ca') or omit }}"
    method: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_source_method') }}"
    cluster: "{{ restore_source_cluster }}"
    directory: "{{ restore_into }}.repository"
    key_file: "{{ hostvars[restore_source].restore_key_file | default(omit, true) }}"
    into: "{{ restore_into }}"
    checkpoint_copy: "{{ migration_newer_copy | default('') }}"
    run_id: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_again') }}"
    server_uuids: "{{ migration_uuids | default([]) }}"
    targets: "{{ migration_targets | default([]) }}"
    accept: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_migration_accept') }}"
    replicate_back: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replicate_back') }}"
    semi_sync: "{{ omit if restore_is_group else migration_semi_sync }}"
    members: "{{ query('lossless.mysql_ha.members') }}"
  run_once: true
  delegate_to: "{{ restore_source }}"
  become: true
  # In check mode the host may be new.
  become_user: "{{ 'root' if ansible_check_mode else 'lossless-mysql-backup' }}"
  environment: "{{ migration_environment | default({}) }}"
  vars: {ansible_remote_tmp: /tmp}
  register: migration_backup_step

- name: Record the backup host's checkpoint for the later steps
  ansible.builtin.set_fact:
    migration_backup_result: "{{ migration_backup_step }}"
  run_once: true
  delegate_to: "{{ restore_source }}"
  delegate_facts: true
