---
# Gives the writes back to the source of migrate_in, after a complete or an interrupted cutover (docs/migrate-in.md).
# It refuses if that would lose a write. Safe to run again. --check only tests that it would work.
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: migrate_back

- name: Return to the source
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: [vars/connection.yml, vars/restore_cluster.yml, vars/migration.yml]
  tasks:
    - name: Move the writes to the source
      vars:
        migration_moves_writes: true
      block:
        - name: Require a source and a backup host
          ansible.builtin.assert:
            that: restore_source != '' and lookup('lossless.mysql_ha.value', 'mysql_ha_source_host') != ''
            fail_msg: Use the inventory of migrate_in, with its backup host and mysql_ha_source_host.
            quiet: true
          run_once: true

        - name: Check that the source has every write of the cluster
          ansible.builtin.include_tasks: tasks/migration_step.yml
          vars:
            migration_state: reversible

        - name: Show the result of the check
          ansible.builtin.debug:
            msg: "{{ migration_step.comparison }}"
          run_once: true

        - name: Dissolve the InnoDB Cluster
          ansible.builtin.include_role:
            name: lossless.mysql_ha.innodb_cluster
          vars:
            innodb_cluster_state: absent
          when: restore_is_group and not ansible_check_mode and migration_step.is_cut_over

        - name: Close the cluster, and make the source writable
          ansible.builtin.include_tasks: tasks/migration_step.yml
          vars:
            migration_state: rolled_back
          when: not ansible_check_mode

        - name: Show the result
          ansible.builtin.debug:
            msg: >-
              {{ migration_step.writes }} {{ 'A return would lose nothing.' if ansible_check_mode else 'Point the applications to the source.' }}
          run_once: true
      rescue:
        - name: Say which side takes the writes
          ansible.builtin.include_tasks: tasks/migration_failed.yml
