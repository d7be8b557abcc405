---
# Everything, from empty hosts to a cluster that loses nothing and fails over by itself. Safe to run again: it changes what differs.
- name: Who takes part
  hosts: all
  gather_facts: false

- name: Check the HAProxy hosts
  hosts: "{{ query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true) }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check variables and ports
      ansible.builtin.include_role:
        name: lossless.mysql_ha.haproxy
        tasks_from: check

- name: MySQL servers
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', skippable=true) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: The inventory says which kind of cluster this is
      ansible.builtin.assert:
        that: not lookup('lossless.mysql_ha.value', 'mysql_ha_innodb_cluster')
        fail_msg: >-
          mysql_ha_innodb_cluster is set: run the playbook lossless.mysql_ha.innodb_cluster. Nothing was changed.
        quiet: true

    - name: Check the write port, the health port and the VIPs
      ansible.builtin.include_role:
        name: lossless.mysql_ha.vip
        tasks_from: check
  roles:
    - role: lossless.mysql_ha.server

- name: The authority's certificate on the hosts that connect to the servers
  hosts: >-
    {{ query('lossless.mysql_ha.hosts', 'control', skippable=true)
    + query('lossless.mysql_ha.hosts', 'application', 'manager', optional=true, stand_in=false, skippable=true) }}
  gather_facts: false
  become: true
  pre_tasks:
    - name: Whether there is anything to look at
      ansible.builtin.include_tasks: tasks/foretold.yml
  tasks:
    - name: The authority's certificate
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: ca_client

- name: Lossless replication between them
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control', skippable=true) }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  pre_tasks:
    - name: Whether there is anything to look at
      ansible.builtin.include_tasks: tasks/foretold.yml
  roles:
    - role: lossless.mysql_ha.replication

# A change of accounts is logged only where replicas acknowledge it. Now they do.
- name: Accounts that the replicas did not get before
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', skippable=true) }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: Whether there is anything to look at
      ansible.builtin.include_tasks: tasks/foretold.yml
  tasks:
    - name: Log them
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: accounts_only
      when: >-
        (__server_accounts_made | default({})).results | default([])
        | selectattr('pending', 'defined') | selectattr('pending') | list | length > 0

- name: Deploy the keepers, which hold the lease, the write port and the VIPs
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', skippable=true) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: Whether there is anything to look at
      ansible.builtin.include_tasks: tasks/foretold.yml
  roles:
    - role: lossless.mysql_ha.vip

- name: The manager, where the inventory has hosts for it
  hosts: "{{ query('lossless.mysql_ha.hosts', 'manager', optional=true, stand_in=false, skippable=true) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: Whether there is anything to look at
      ansible.builtin.include_tasks: tasks/foretold.yml
  roles:
    - role: lossless.mysql_ha.manager
      manager_forget_clusters: false

- name: Deploy HAProxy, where the inventory has hosts for it
  hosts: "{{ query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true) }}"
  gather_facts: false
  become: true
  pre_tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.include_tasks: tasks/foretold.yml
  roles:
    - role: lossless.mysql_ha.haproxy

- name: What was made
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control', skippable=true) }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  pre_tasks:
    - name: Whether there is anything to look at
      ansible.builtin.include_tasks: tasks/foretold.yml
  tasks:
    - name: Look at it once
      run_once: true
      ansible.builtin.include_tasks: tasks/status.yml
      vars:
        status_name: site
        status_title: Deployment
