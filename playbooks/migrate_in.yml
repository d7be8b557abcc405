---
# Moves the data of a server outside the inventory into the cluster (docs/migrate-in.md). Safe to run again.
#   --check                        report every obstacle
#   (no variable)                  seed the members, deploy all services, replicate from the source, and compare
#   -e mysql_ha_cut_over=true      also make the source read-only, and open the cluster
#   --tags mysql_ha_cut_over       begin with the comparison, if a whole run has deployed everything
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: migrate_in

- name: Inspect the database hosts
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: &shared [vars/connection.yml, vars/restore_cluster.yml, vars/migration.yml]
  tasks:
    - name: Inspect the host
      block:
        - name: Check the inventory, and read what each host holds
          ansible.builtin.include_tasks: tasks/restore_inspect.yml

        - name: Describe its server
          ansible.builtin.include_tasks: tasks/migration_target.yml
      rescue: &failed
        - name: Say which side takes the writes
          ansible.builtin.include_tasks: tasks/migration_failed.yml

- name: Check and copy the source
  hosts: "{{ hostvars[query('lossless.mysql_ha.hosts', 'database') | first].restore_repository_host | default([]) }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: *shared
  tasks:
    - name: Check and copy
      block:
        - name: Report the obstacles
          ansible.builtin.include_tasks: tasks/migration_check.yml
          when: ansible_check_mode

        - name: Copy the source, and decide what to overwrite
          ansible.builtin.include_tasks: tasks/restore_plan.yml
          when: not ansible_check_mode
      rescue: *failed

- name: Seed the members, while the source takes the writes
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: *shared
  tasks:
    - name: Seed
      when: migration_prepares
      block:
        - name: Deploy and seed the members
          ansible.builtin.include_tasks: tasks/restore_members.yml
      rescue: *failed

- name: Prepare the hosts that connect to the servers, while the source takes the writes
  hosts: >-
    {{ query('lossless.mysql_ha.hosts', 'control')
       + query('lossless.mysql_ha.hosts', 'application', 'manager', 'backup', optional=true, stand_in=false, skippable=true) }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: *shared
  tasks:
    - name: Prepare
      when: migration_prepares
      block:
        - name: Install the CA certificate and PyMySQL
          ansible.builtin.include_tasks: tasks/prepare_clients.yml

        - name: Start a new timeline in an existing repository
          ansible.builtin.include_tasks: tasks/restore_timeline.yml
          when: inventory_hostname in restore_own_backup_hosts and not restore_checkpoint.restored.attached | default(false)

        - name: Install MySQL Router
          ansible.builtin.include_role:
            name: lossless.mysql_ha.router
            tasks_from: install
          when: >-
            restore_is_group and inventory_hostname in query('lossless.mysql_ha.hosts', 'application', optional=true, skippable=true)
            and lookup('lossless.mysql_ha.value', 'mysql_ha_router_password', optional=true) != ''
      rescue: *failed

- name: Replicate, and deploy the keepers, while the source takes the writes
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: *shared
  tasks:
    - name: Replicate
      when: migration_prepares
      block:
        - name: Let the members replicate from the source
          ansible.builtin.include_tasks: tasks/migration_step.yml
          vars:
            migration_state: attached
            migration_timeline: "{{ restore_timeline }}"

        - name: Deploy the keepers, which get no lease before the cutover
          ansible.builtin.include_role:
            name: lossless.mysql_ha.vip
          when: not restore_is_group
      rescue: *failed

- name: Deploy the witnesses, while the source takes the writes
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', 'witness', optional=true, topology='semi_sync') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: *shared
  tasks:
    - name: Deploy
      when: migration_prepares
      block:
        - name: Deploy the witness of this host
          ansible.builtin.include_tasks: tasks/witness.yml
      rescue: *failed

- name: Deploy HAProxy, while the source takes the writes
  hosts: "{{ query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true, topology='semi_sync') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: *shared
  tasks:
    - name: Deploy
      when: migration_prepares
      block:
        - name: Deploy HAProxy, and check that it reaches every member
          ansible.builtin.include_role:
            name: lossless.mysql_ha.haproxy
          vars:
            __haproxy_without_primary: true
      rescue: *failed

- name: Deploy the backups, while the source takes the writes
  hosts: "{{ query('lossless.mysql_ha.hosts', 'backup', optional=true) }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: *shared
  tasks:
    - name: Deploy
      when: migration_prepares
      block:
        - name: Deploy the backup services
          ansible.builtin.include_role:
            name: lossless.mysql_ha.backup
            public: true

        - name: Take the first full backup
          ansible.builtin.include_role:
            name: lossless.mysql_ha.backup
            tasks_from: take_full
          when: not restore_checkpoint.restored.prepared | default(false) and lookup('lossless.mysql_ha.value', 'backup_fulls') | length > 0
      rescue: *failed

- name: Deploy the manager, while the source takes the writes
  hosts: "{{ query('lossless.mysql_ha.hosts', 'manager', skippable=true) }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: *shared
  tasks:
    - name: Deploy
      when: migration_prepares
      block:
        - name: Update the manager and the consistency checks
          ansible.builtin.include_tasks: tasks/restore_manager.yml
      rescue: *failed

- name: Test the connections, while the source takes the writes
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: *shared
  tasks:
    - name: Test
      when: migration_prepares
      block:
        - name: Let every replica and witness connect to the first primary
          ansible.builtin.include_tasks: tasks/migration_step.yml
          vars:
            migration_state: prepared
      rescue: *failed

- name: Compare the members with the source
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tags: [mysql_ha_cut_over]
  vars_files: *shared
  tasks:
    - name: Compare
      when: not ansible_check_mode
      block:
        - name: Compare settings, accounts and rows
          ansible.builtin.include_tasks: tasks/migration_step.yml
          vars:
            migration_state: replicating

        - name: Show the result of the comparison
          ansible.builtin.debug:
            msg: >-
              {{ [migration_step.comparison] + migration_step.obstacles + [migration_step.writes]
                 + ([] if migration_cuts_over else ['The members replicate from it. To take over, add -e mysql_ha_cut_over=true.']) }}
          run_once: true
      rescue: *failed

- name: Cut over
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tags: [mysql_ha_cut_over]
  vars_files: *shared
  tasks:
    - name: Move the writes to the cluster
      vars:
        migration_moves_writes: true
      when: migration_cuts_over
      block:
        - name: Say how to recover from an interruption
          ansible.builtin.debug:
            msg: >-
              The source now becomes read-only. If this run is interrupted, repeat it, or make the source writable again with
              the playbook lossless.mysql_ha.migrate_back.
          run_once: true
          when: not migration_is_open

        - name: Make the source read-only, and open a semi-sync cluster
          ansible.builtin.include_tasks: tasks/migration_step.yml
          vars:
            migration_state: cut_over

        - name: Create the InnoDB Cluster
          ansible.builtin.include_role:
            name: lossless.mysql_ha.innodb_cluster
          when: restore_is_group

        - name: Record that the group takes the writes
          ansible.builtin.include_tasks: tasks/migration_step.yml
          vars:
            migration_state: settled
          when: restore_is_group
      rescue:
        - name: Give the writes back to the source, unless the cluster takes them
          block:
            - name: End the cutover
              ansible.builtin.include_tasks: tasks/migration_step.yml
              vars:
                migration_state: settled
          rescue: *failed

        - name: Say which side takes the writes
          ansible.builtin.include_tasks: tasks/migration_failed.yml
          vars:
            migration_is_settled: true

- name: Bootstrap MySQL Router against the new group
  hosts: "{{ query('lossless.mysql_ha.hosts', 'application', optional=true, skippable=true, topology='innodb_cluster') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tags: [mysql_ha_cut_over]
  vars_files: *shared
  tasks:
    - name: Bootstrap
      when: migration_cuts_over and lookup('lossless.mysql_ha.value', 'mysql_ha_router_password', optional=true) != ''
      block:
        - name: Configure and start MySQL Router
          ansible.builtin.include_role:
            name: lossless.mysql_ha.router
      rescue: *failed

- name: Finish the migration, while the cluster takes the writes
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tags: [mysql_ha_cut_over]
  vars_files: *shared
  tasks:
    - name: Finish
      when: migration_cuts_over
      block:
        - name: Load the server variables
          ansible.builtin.include_role:
            name: lossless.mysql_ha.server
            tasks_from: variables
            public: true

        # On one primary only: several primaries of a group would each run them.
        - name: Enable the scheduled events
          lossless.mysql_ha.mysql_restore_member:
            state: events_enabled
            checkpoint: "{{ migration_last.checkpoint }}"
          module_defaults:
            lossless.mysql_ha.mysql_restore_member: "{{ restore_member_defaults }}"
          vars:
            ansible_python_interpreter: "{{ server_python }}"
          register: restore_events
          when:
            - migration_last.checkpoint.phase != 'finished'
            - lookup('lossless.mysql_ha.value', 'mysql_ha_group_mode') != 'multi_primary' or inventory_hostname == restore_hosts[0]

        - name: Record the result, and let the source replicate back if requested
          ansible.builtin.include_tasks: tasks/migration_step.yml
          vars:
            migration_state: finished
      rescue: *failed

- name: Check HAProxy's endpoints, while the cluster takes the writes
  hosts: "{{ query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true, topology='semi_sync') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tags: [mysql_ha_cut_over]
  vars_files: *shared
  tasks:
    - name: Check
      when: migration_cuts_over
      block:
        - name: Connect through both endpoints
          ansible.builtin.include_role:
            name: lossless.mysql_ha.haproxy
            tasks_from: verify
      rescue: *failed

- name: Report the result, while the cluster takes the writes
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control')[:1] }}"
  gather_facts: false
  any_errors_fatal: true
  tags: [mysql_ha_cut_over]
  vars_files: *shared
  module_defaults:
    lossless.mysql_ha.mysql_topology_info: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Report
      when: migration_cuts_over
      block:
        - name: Apply the remaining settings, such as replication delays
          ansible.builtin.include_role:
            name: lossless.mysql_ha.replication
          when: not restore_is_group

        - name: Show the cluster status
          ansible.builtin.include_tasks: tasks/restore_report.yml
      rescue: *failed
