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
    directory: "{{ hostvars[restore_source].restore_repository }}"
    key_file: "{{ hostvars[restore_source].restore_key_file or omit }}"
    into: "{{ restore_into }}"
    run_id: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_again') if migration_state == 'copied' else restore_checkpoint.run_id }}"
    server_uuids: "{{ restore_inspections | map(attribute='server_uuid') | list }}"
    members: "{{ query('lossless.mysql_ha.members') }}"
    login_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_user') }}"
    login_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_password') }}"
    reader_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_reconcile_user') }}"
    reader_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_reconcile_password') }}"
    ca_cert: "{{ restore_into }}.tls/ca.pem"
  run_once: true
  delegate_to: "{{ restore_source }}"
  become: true
  become_user: lossless-mysql-backup
  vars: {ansible_remote_tmp: /tmp}
  register: migration_step
