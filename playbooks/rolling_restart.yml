---
# Updates and reboots the witness and database hosts one at a time, the primary last, with one switchover.
# See docs/maintenance.md.
#   -e mysql_ha_system_updates=true     install all package updates first
#   -e mysql_ha_restart_tasks=FILE      run these tasks first
#   -e mysql_ha_reboot=false            restart only mysqld
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: rolling_restart

- name: Check that the cluster tolerates a server restart
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults: &connection
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Check the cluster, and schedule the primary last
      ansible.builtin.import_tasks: tasks/rolling_begin.yml
      vars:
        rolling_action: restart the hosts

    - name: Check that writes continue without one member
      run_once: true
      ansible.builtin.assert:
        that: cluster_is_group or upgrade_topology.durability.n > upgrade_topology.durability.k
        fail_msg: >-
          Cannot restart the hosts: every semi-sync replica must acknowledge, so writes would block during each restart.
          Bring back or add a replica or a witness, or lower mysql_ha_wait_for_replica_count. Nothing was changed.
        quiet: true

    - name: Check that every member is there
      ansible.builtin.import_tasks: tasks/rolling_wait.yml
      vars:
        rolling_retries: 5

- name: Restart the witness hosts and the replicas, one at a time
  hosts: "{{ query('lossless.mysql_ha.hosts', 'witness', 'database', optional=true) | join(',') }},!upgraded_last"
  gather_facts: true
  become: true
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Restart the host
      ansible.builtin.include_tasks: tasks/restart_one.yml

- name: Switch over to a restarted server
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults: *connection
  tasks:
    - name: Switch over
      ansible.builtin.import_tasks: tasks/rolling_switchover.yml
      vars:
        rolling_is_due: true

- name: Restart the former primary
  hosts: upgraded_last
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Restart the last host
      ansible.builtin.include_tasks: tasks/restart_one.yml

- name: Report the result
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Show the cluster status
      run_once: true
      ansible.builtin.include_tasks: tasks/status.yml
      vars:
        status_name: rolling_restart
        status_title: Rolling restart
