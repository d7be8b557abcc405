---
# Runs one step of a migration on the backup host. Variable: migration_state.
- name: "Run the migration step {{ migration_state }}"
  lossless.mysql_ha.mysql_migration:
    state: "{{ migration_state }}"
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
    run_id: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_again') if migration_state == 'copied' else '' }}"
    server_uuids: "{{ migration_uuids | default([]) }}"
    targets: "{{ migration_targets | default([]) }}"
    timeline: "{{ migration_timeline | default(1) }}"
    accept: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_migration_accept') }}"
    replicate_back: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replicate_back') }}"
    semi_sync: "{{ omit if restore_is_group else migration_semi_sync }}"
    replication_user_prefix: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_user_prefix') }}"
    replication_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
    replication_ca: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_ca') }}"
    heartbeat_period: "{{ lookup('lossless.mysql_ha.derived', 'heartbeat_period') }}"
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_user') }}"
    login_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_password') }}"
    reader_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_reconcile_user') }}"
    reader_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_reconcile_password') }}"
    ca_cert: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_ca_cert') }}"
  run_once: true
  delegate_to: "{{ restore_source }}"
  become: true
  # In check mode the host may be new.
  become_user: "{{ 'root' if ansible_check_mode else 'lossless-mysql-backup' }}"
  environment: "{{ migration_environment | default({}) }}"
  vars: {ansible_remote_tmp: /tmp}
  register: migration_step

- name: Record the result for the later plays
  ansible.builtin.set_fact:
    migration_result: "{{ migration_step }}"
  run_once: true
  delegate_to: "{{ restore_source }}"
  delegate_facts: true
