---
# Deploys an InnoDB Cluster on empty hosts, or converts a semi-sync cluster (docs/innodb-cluster.md). Safe to run again.
- name: Load the inventory variables
  hosts: all
  gather_facts: false

- name: Deploy the MySQL servers
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', skippable=true) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: Check the cluster type in the inventory
      ansible.builtin.assert:
        that: lookup('lossless.mysql_ha.value', 'mysql_ha_innodb_cluster') and lookup('lossless.mysql_ha.value', 'mysql_ha_group_password') != ''
        fail_msg: >-
          Set mysql_ha_innodb_cluster to true for all hosts. Nothing was changed.
        quiet: true
  roles:
    - role: lossless.mysql_ha.server

- name: Install the CA certificate on the hosts that connect to the servers
  hosts: >-
    {{ query('lossless.mysql_ha.hosts', 'control', skippable=true)
    + query('lossless.mysql_ha.hosts', 'application', 'manager', optional=true, stand_in=false, skippable=true) }}
  gather_facts: false
  become: true
  pre_tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.include_tasks: tasks/end_check_mode_on_new_hosts.yml
  tasks:
    - name: Install the CA certificate and PyMySQL
      ansible.builtin.import_tasks: tasks/prepare_clients.yml

- name: Create the InnoDB Cluster
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', skippable=true) }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.include_tasks: tasks/end_check_mode_on_new_hosts.yml

    - name: End the play in check mode if the accounts do not exist yet
      ansible.builtin.meta: end_play
      when: ansible_check_mode and ansible_play_hosts | map('extract', hostvars, '__server_accounts_made') | select('changed') | length > 0
  roles:
    - role: lossless.mysql_ha.innodb_cluster
  tasks:
    - name: Replicate the pending account changes
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: accounts_only
      when: __server_accounts_made.pending | default(false)

- name: Deploy the manager, where the inventory has hosts for it or it is installed
  hosts: "{{ query('lossless.mysql_ha.hosts', 'manager', skippable=true) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Update the cluster type in the manager
      ansible.builtin.include_tasks: tasks/update_manager.yml

- name: Report the result
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control', skippable=true) }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  pre_tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.include_tasks: tasks/end_check_mode_on_new_hosts.yml
  tasks:
    - name: Show the cluster status
      run_once: true
      ansible.builtin.include_tasks: tasks/status.yml
      vars:
        status_name: innodb_cluster
        status_title: Deployment
