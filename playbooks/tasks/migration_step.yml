---
# Runs one step of a migration on the first primary. Variable: migration_state.
- name: Read the backup host's checkpoint
  ansible.builtin.include_tasks: migration_backup_step.yml
  vars:
    migration_backup_state: "{{ 'handed_over' if migration_state == 'attached' else 'recorded' }}"
  when: migration_state == 'attached' or migration_stored.checkpoint is not defined

# Only that host must be reachable: an interrupted cutover can be undone without the others.
- name: Find the Python of the first primary
  ansible.builtin.include_tasks: migration_interpreter.yml
  when: inventory_hostname == migration_runner and migration_interpreter is not defined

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
    directory: "{{ migration_into }}.repository"
    into: "{{ migration_into }}"
    checkpoint_copy: "{{ migration_stored.checkpoint_copy }}"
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
    ca_cert: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_ca', host=migration_runner) }}"
  run_once: true
  delegate_to: "{{ migration_runner }}"
  become: true
  environment: "{{ migration_environment | default({}) }}"
  vars:
    ansible_python_interpreter: "{{ hostvars[migration_runner].migration_interpreter }}"
  register: migration_step

- name: Record the result for the later plays
  ansible.builtin.set_fact:
    migration_result: "{{ migration_step }}"
  run_once: true
  delegate_to: "{{ restore_source }}"
  delegate_facts: true

- name: Update the backup host's checkpoint
  ansible.builtin.include_tasks: migration_backup_step.yml
  vars:
    migration_backup_state: recorded
    migration_newer_copy: "{{ migration_step.checkpoint_copy }}"
  when:
    - not ansible_check_mode and migration_step.checkpoint_copy != migration_stored.checkpoint_copy
    # No side takes writes until the group is created.
    - not (restore_is_group | bool and migration_state == 'cut_over')
