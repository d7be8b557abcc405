---
# Rebuilds the cluster from its backups: after a total loss, as a rollback, or as a copy (docs/disaster-recovery.md).
# It can be killed anywhere and run again. --check shows the backup, the target, what is discarded and the time needed.
#   (no variable)                                         to the last surviving transaction, onto empty hosts
#   -e "mysql_ha_restore_until='2026-12-23 14:00:00'"     to that time, or any other target of point_in_time
#   -e mysql_ha_restore_confirm=CLUSTER                   required if a database host has data
#   -e mysql_ha_restore_lost=db3                          leave out a host that is down
#   -e mysql_ha_restore_from=HOST -e mysql_ha_restore_from_cluster=NAME     copy another cluster
- name: Load the inventory variables, and leave out the lost hosts
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: restore_cluster
  tasks:
    - name: Leave out the lost hosts
      ansible.builtin.include_tasks: tasks/restore_leave_out.yml
      when: lookup('lossless.mysql_ha.value', 'mysql_ha_restore_lost') | length > 0

- name: Inspect the database hosts
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: &shared [vars/connection.yml, vars/restore_cluster.yml]
  tasks:
    - name: Check the inventory, and read what each host holds
      ansible.builtin.include_tasks: tasks/restore_inspect.yml

- name: Plan the restore on the backup host
  hosts: >-
    {{ hostvars[query('lossless.mysql_ha.hosts', 'database') | first].restore_repository_host | default([]) }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: *shared
  tasks:
    - name: Find the backup, and decide what to overwrite
      ansible.builtin.include_tasks: tasks/restore_plan.yml

- name: Replace the data of the database hosts
  hosts: "{{ [] if ansible_check_mode else query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: *shared
  tasks:
    - name: Deploy and seed the members
      ansible.builtin.include_tasks: tasks/restore_members.yml

- name: Start the new timeline in the repository
  hosts: "{{ [] if ansible_check_mode else query('lossless.mysql_ha.hosts', 'backup', optional=true) }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: *shared
  tasks:
    - name: Start the timeline
      ansible.builtin.include_tasks: tasks/restore_timeline.yml
      when: restore_registers

- name: Install the CA certificate on the hosts that connect to the servers
  hosts: >-
    {{ [] if ansible_check_mode else query('lossless.mysql_ha.hosts', 'control')
    + query('lossless.mysql_ha.hosts', 'application', 'manager', 'backup', optional=true, stand_in=false, skippable=true) }}
  gather_facts: false
  become: true
  tasks:
    - name: Install the CA certificate and PyMySQL
      ansible.builtin.include_tasks: tasks/prepare_clients.yml

- name: Deploy the witnesses, where the inventory has any
  hosts: >-
    {{ [] if ansible_check_mode
       else query('lossless.mysql_ha.hosts', 'database', 'witness', optional=true, topology='semi_sync') }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Leave out a witness host that is lost
      ansible.builtin.include_tasks: tasks/find_unreachable.yml

    - name: Deploy the witness of this host
      ansible.builtin.import_tasks: tasks/witness.yml
      when: inventory_hostname not in groups.lossless_unreachable | default([])

- name: Open the restored cluster
  hosts: "{{ [] if ansible_check_mode else query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: *shared
  tasks:
    - name: Load the server variables
      ansible.builtin.include_role: &server_variables
        name: lossless.mysql_ha.server
        tasks_from: variables
        public: true

    - name: Begin the new term on the first primary
      ansible.builtin.include_tasks: tasks/restore_register.yml
      when: restore_registers

    - name: Create the InnoDB Cluster
      ansible.builtin.include_role:
        name: lossless.mysql_ha.innodb_cluster
      when: restore_is_group

- name: Configure lossless replication
  hosts: "{{ [] if ansible_check_mode else query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: *shared
  tasks:
    - name: Converge replication
      ansible.builtin.include_role:
        name: lossless.mysql_ha.replication
      when: not restore_is_group

- name: Deploy the keepers, and enable the events
  hosts: "{{ [] if ansible_check_mode else query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: *shared
  tasks:
    - name: Deploy the keepers, which hold the lease, the write port and the VIPs
      ansible.builtin.include_role:
        name: lossless.mysql_ha.vip
      when: not restore_is_group

    - name: Load the server variables
      ansible.builtin.include_role: *server_variables

    # On one primary only: several primaries of a group would each run them.
    - name: Enable the scheduled events
      lossless.mysql_ha.mysql_restore_member:
        state: events_enabled
        checkpoint: "{{ restore_checkpoint }}"
      module_defaults:
        lossless.mysql_ha.mysql_restore_member: "{{ restore_member_defaults }}"
      vars:
        ansible_python_interpreter: "{{ server_python }}"
      register: restore_events
      when:
        - not restore_is_copy and restore_plan.checkpoint.phase != 'finished'
        - lookup('lossless.mysql_ha.value', 'mysql_ha_group_mode') != 'multi_primary' or inventory_hostname == restore_hosts[0]

- name: Deploy HAProxy, where the inventory has hosts for it
  hosts: "{{ [] if ansible_check_mode else query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true) }}"
  gather_facts: false
  become: true
  vars_files: *shared
  tasks:
    - name: Deploy HAProxy
      ansible.builtin.include_role:
        name: lossless.mysql_ha.haproxy
      when: not restore_is_group

- name: Deploy MySQL Router, where the inventory has its password
  hosts: >-
    {{ [] if ansible_check_mode
       else query('lossless.mysql_ha.hosts', 'application', optional=true, skippable=true) }}
  gather_facts: false
  become: true
  vars_files: *shared
  tasks:
    - name: Bootstrap MySQL Router against the new group
      ansible.builtin.include_role:
        name: lossless.mysql_ha.router
      when: restore_is_group and lookup('lossless.mysql_ha.value', 'mysql_ha_router_password', optional=true) != ''

- name: Finish the restore, and replicate the account changes
  hosts: "{{ [] if ansible_check_mode else query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: *shared
  tasks:
    - name: Record the RTO, and remove the clone donor
      lossless.mysql_ha.mysql_restore_cluster:
        state: finished
        checkpoint: "{{ restore_plan.checkpoint }}"
      module_defaults:
        lossless.mysql_ha.mysql_restore_cluster: "{{ restore_module_defaults }}"
      run_once: true
      delegate_to: "{{ restore_source }}"
      become: true
      become_user: lossless-mysql-backup
      vars: {ansible_remote_tmp: /tmp}
      register: restore_finished

    - name: Load the server variables
      ansible.builtin.include_role: *server_variables

    - name: Find the primary
      lossless.mysql_ha.mysql_restore_member:
        state: inspected
      module_defaults:
        lossless.mysql_ha.mysql_restore_member: "{{ restore_member_defaults }}"
      vars:
        ansible_python_interpreter: "{{ server_python }}"
      register: restore_serving

    - name: Write the accounts to the binlog
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: accounts_only
      when: restore_serving.host.writable

- name: Deploy the backup services
  hosts: "{{ [] if ansible_check_mode else query('lossless.mysql_ha.hosts', 'backup', optional=true) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  vars_files: *shared
  roles:
    - role: lossless.mysql_ha.backup
      vars:
        __backup_continues: "{{ not restore_is_copy }}"
  tasks:
    # The original's backups roll forward into a restored cluster, but not into a copy.
    - name: Give the copy its first full backup
      ansible.builtin.include_role:
        name: lossless.mysql_ha.backup
        tasks_from: start_full
      when: restore_is_copy and restore_plan.checkpoint.phase != 'finished'

- name: Deploy the manager, where the inventory has hosts for it or it is installed
  hosts: "{{ [] if ansible_check_mode else query('lossless.mysql_ha.hosts', 'manager', skippable=true) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Update the manager and the consistency checks
      ansible.builtin.include_tasks: tasks/restore_manager.yml

- name: Report the result
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: *shared
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Show the cluster status, the RPO and the RTO
      run_once: true
      ansible.builtin.include_tasks: tasks/restore_report.yml
      when: not ansible_check_mode

    - name: Show what the restore would do
      run_once: true
      ansible.builtin.debug:
        msg: "{{ restore_plan.plan | default('NOT CHECKED: the restore cannot be planned before the backup host has the backups.') }}"
      when: ansible_check_mode
