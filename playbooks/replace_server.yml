---
# A server that is gone, or broken for good, is replaced by a new one, while writes go on. Safe to run again.
# Both are in the inventory; the old one is not spoken to but by MySQL, and need not answer. Afterwards take it out of
# the inventory. Variables: mysql_ha_old, mysql_ha_new; mysql_ha_donor, mysql_ha_clone_bandwidth, mysql_ha_seed as in
# add_replica.
- name: Who takes part
  hosts: all
  gather_facts: false

- name: The names that were given, and whether the old server can be spared
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults: &connection
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: They can be exchanged
      run_once: true
      ansible.builtin.include_tasks: tasks/seed_names.yml
      vars:
        seed_new: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_new') }}"
        seed_old: "{{ [lookup('lossless.mysql_ha.value', 'mysql_ha_old')] | select }}"

    - name: One old server was given
      run_once: true
      ansible.builtin.assert:
        that: lookup('lossless.mysql_ha.value', 'mysql_ha_old') != ''
        fail_msg: "Give the server that is to go: -e mysql_ha_old=NAME."
        quiet: true

    # Asked before anything is done. Whoever left the row already, in an earlier run, needs no leave.
    - name: The others can spare it
      run_once: true
      ansible.builtin.include_tasks: tasks/replace_take_out.yml
      vars:
        replace_check: true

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

- name: The old server leaves first
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults: *connection
  vars: &without_the_old
    replace_members: >-
      {{ query('lossless.mysql_ha.members')
         | rejectattr('name', 'equalto', lookup('lossless.mysql_ha.value', 'mysql_ha_old')) | list }}
  tasks:
    # A wrong name must not cost a member. What speaks against a donor is asked when the accounts are there.
    - name: The new one may be overwritten
      run_once: true
      ansible.builtin.include_tasks: {file: tasks/seed_clone.yml, apply: {check_mode: true}}
      vars:
        seed_new: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_new') }}"
        seed_members: "{{ replace_members }}"
        seed_looks: true
        seed_minds: [member_is_primary, server_is_writable, is_a_source, recipient_has_data]

    - name: From now on nobody counts on it
      run_once: true
      ansible.builtin.include_tasks: tasks/replace_take_out.yml
      vars:
        replace_check: false

- name: The new server's replication account on the servers that are there
  hosts: >-
    {{ query('lossless.mysql_ha.hosts', 'database')
       | difference(query('lossless.mysql_ha.value', 'mysql_ha_new', 'mysql_ha_old') | flatten) }}
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Accounts
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: accounts_only

- name: The data, without anybody counting on it; then it is registered
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults: *connection
  vars: *without_the_old
  tasks:
    - name: Seed the new member
      run_once: true
      ansible.builtin.include_tasks: "tasks/seed_{{ lookup('lossless.mysql_ha.value', 'mysql_ha_seed') }}.yml"
      vars:
        seed_new: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_new') }}"
        seed_members: "{{ replace_members }}"

    - name: The row has the new one, and no longer knows the old one
      ansible.builtin.include_role:
        name: lossless.mysql_ha.replication
      vars:
        replication_members: "{{ replace_members }}"

- name: Keepers, which from now on know of each other
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') | difference(query('lossless.mysql_ha.value', 'mysql_ha_old')) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  roles:
    - role: lossless.mysql_ha.vip
      when: not lookup('lossless.mysql_ha.value', 'mysql_ha_innodb_cluster')

- name: Replace the member in HAProxy
  hosts: "{{ query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true) }}"
  gather_facts: false
  become: true
  vars: *without_the_old
  roles:
    - role: lossless.mysql_ha.haproxy
      haproxy_members: "{{ replace_members }}"

- name: The manager, the comparison and the backups, which from now on know of the new one alone
  hosts: "{{ query('lossless.mysql_ha.hosts', 'manager') | union(query('lossless.mysql_ha.hosts', 'backup', optional=true)) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  vars: *without_the_old
  tasks:
    # What the variable mysql_ha_members says cannot be made from the members while it is read.
    - name: Who is left
      ansible.builtin.set_fact:
        replace_left: "{{ replace_members }}"

    - name: The members
      ansible.builtin.include_tasks: tasks/services.yml
      vars:
        mysql_ha_members: "{{ replace_left }}"

- name: What was made
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  vars: *without_the_old
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') | combine({'members': replace_members}) }}"
  tasks:
    - name: Look at it once
      run_once: true
      ansible.builtin.include_tasks: tasks/status.yml
      vars:
        status_name: replace_server
        status_title: A server was replaced

    - name: What is left to do
      run_once: true
      ansible.builtin.debug:
        msg: >-
          Take {{ lookup('lossless.mysql_ha.value', 'mysql_ha_old') }} out of the inventory. If it ever starts again it comes up
          read-only, follows nobody, and its account is locked.
