---
# On the backup host: checks the source, and copies it unless in check mode.
- name: Check and copy the source
  ansible.builtin.import_tasks: migration_step.yml
  vars:
    migration_state: copied
    migration_uuids: "{{ restore_inspections | map(attribute='server_uuid') | list }}"
    migration_targets: "{{ restore_hosts | map('extract', hostvars, 'migration_target') | list }}"
