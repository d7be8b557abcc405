---
# On the backup host: checks the source, and copies it unless in check mode.
- name: Read the checkpoint of an earlier run
  ansible.builtin.import_tasks: migration_backup_step.yml
  vars:
    migration_backup_state: recorded

- name: End its cutover, if that was interrupted
  ansible.builtin.include_tasks: migration_step.yml
  vars:
    migration_state: settled
  when:
    - not ansible_check_mode
    - hostvars[migration_runner].restore_inspected.host.server_uuid in (migration_stored.checkpoint.members | default({})).values()

- name: Check and copy the source
  ansible.builtin.import_tasks: migration_backup_step.yml
  vars:
    migration_backup_state: copied
    migration_uuids: "{{ restore_inspections | map(attribute='server_uuid') | list }}"
    migration_targets: "{{ restore_hosts | map('extract', hostvars, 'migration_target') | list }}"
