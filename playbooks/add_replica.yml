---
# A new server, already in the inventory, becomes a member while writes go on. Safe to run again.
# Variables: mysql_ha_new (its name; or a list), mysql_ha_donor (default: the best), mysql_ha_clone_bandwidth (MiB/s);
# mysql_ha_seed=backup: the data come from the newest backup, and no member is slow for it.
- name: Who takes part
  hosts: all
  gather_facts: false

- name: The names that were given
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  tasks:
    - name: They can be new members
      run_once: true
      ansible.builtin.include_tasks: tasks/seed_names.yml
      vars:
        seed_new: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_new') }}"
        seed_old: []

- name: The backup host, where the data come from there
  hosts: >-
    {{ query('lossless.mysql_ha.hosts', 'backup', optional=true)[:1]
       if lookup('lossless.mysql_ha.value', 'mysql_ha_seed') == 'backup' else [] }}
  # One host: without it nothing goes on. With any_errors_fatal nobody would be told what to do when it does not answer.
  gather_facts: false
  become: true
  tasks:
    - name: The newest backup can be copied
      ansible.builtin.include_tasks: tasks/seed_backup_host.yml
      vars:
        seed_new: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_new') }}"

- name: MySQL on the new server
  hosts: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_new') or 'none' }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: Check the write port, the health port and the VIPs
      ansible.builtin.include_role:
        name: lossless.mysql_ha.vip
        tasks_from: check
      when: not lookup('lossless.mysql_ha.value', 'mysql_ha_innodb_cluster')
  roles:
    - role: lossless.mysql_ha.server
  tasks:
    - name: How much room there is
      ansible.builtin.include_tasks: tasks/seed_free.yml

- name: Its replication account on the servers that are there
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') | difference(lookup('lossless.mysql_ha.value', 'mysql_ha_new')) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Accounts
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: accounts_only

- name: The data, without anybody counting on it
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Seed the new members
      run_once: true
      ansible.builtin.include_tasks: "tasks/seed_{{ lookup('lossless.mysql_ha.value', 'mysql_ha_seed') }}.yml"
      vars:
        seed_new: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_new') }}"
        seed_members: "{{ query('lossless.mysql_ha.members') }}"

- name: Registered, and from then on it acknowledges
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  roles:
    - role: lossless.mysql_ha.replication

- name: Keepers, which from now on know of each other
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  roles:
    - role: lossless.mysql_ha.vip
      when: not lookup('lossless.mysql_ha.value', 'mysql_ha_innodb_cluster')

- name: Add the new member to HAProxy
  hosts: "{{ query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true) }}"
  gather_facts: false
  become: true
  roles:
    - role: lossless.mysql_ha.haproxy

- name: The manager, the comparison and the backups, which from now on know of it
  hosts: "{{ query('lossless.mysql_ha.hosts', 'manager') | union(query('lossless.mysql_ha.hosts', 'backup', optional=true)) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: The members
      ansible.builtin.include_tasks: tasks/services.yml

- name: What was made
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Look at it once
      run_once: true
      ansible.builtin.include_tasks: tasks/status.yml
      vars:
        status_name: add_replica
        status_title: A new member
