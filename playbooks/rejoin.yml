# Rejoins an old primary as a replica: finds, archives and undoes its unacknowledged transactions.
# Name the server with -e mysql_ha_returning=db1.
- name: Load the inventory variables, and check the topology
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: rejoin
  tasks:
    - name: Require semi-sync
      ansible.builtin.import_tasks: tasks/require_topology.yml
      vars:
        required_topology: semi_sync
        required_instead: >-
          A member rejoins its group by itself. If it stays out, run the playbook lossless.mysql_ha.recover_cluster.

- name: Validate the server name
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Check that the server is a member
      run_once: true
      ansible.builtin.assert:
        that: >-
          lookup('lossless.mysql_ha.value', 'mysql_ha_returning') in query('lossless.mysql_ha.members') | map(attribute='name')
        fail_msg: >-
          Name the server to rejoin with -e mysql_ha_returning=NAME, one of {{ query('lossless.mysql_ha.members') |
          map(attribute='name') | join(', ') }}.
        quiet: true

- name: Rejoin the server
  hosts: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_returning') or [] }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Run the rejoin, whether mysqld is stopped or running
      ansible.builtin.include_tasks: tasks/rejoin.yml

    - name: Start mysqld and continue
      when: rejoin_result.state == 'start_needed' and not ansible_check_mode
      block:
        - name: Start mysqld
          ansible.builtin.include_role:
            name: lossless.mysql_ha.server
            tasks_from: start

        - name: Finish the rejoin
          ansible.builtin.include_tasks: tasks/rejoin.yml

    - name: Check that the server has rejoined
      ansible.builtin.assert:
        that: rejoin_result.state == 'rejoined'
        fail_msg: >-
          {{ inventory_hostname }} did not rejoin: its state is {{ rejoin_result.state }}. Run the playbook
          lossless.mysql_ha.status.
        success_msg: "{{ inventory_hostname }} replicates from {{ rejoin_result.primary }} and is registered."
      when: not ansible_check_mode
