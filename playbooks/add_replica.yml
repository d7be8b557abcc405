---
# Adds a new server, already in the inventory, to the cluster without stopping writes. Safe to run again.
# Variables: mysql_ha_new (a name or a list), mysql_ha_donor (default: the best), mysql_ha_clone_bandwidth (MiB/s).
# With mysql_ha_seed=backup the data comes from the latest backup, which puts no clone load on a member (semi-sync only).
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: add_replica

- name: Validate the server names
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  tasks:
    - name: Check that the servers can be added
      run_once: true
      ansible.builtin.include_tasks: tasks/seed_names.yml
      vars:
        seed_new: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_new') }}"
        seed_old: []

    - name: Check that the group can take a new member
      run_once: true
      ansible.builtin.include_tasks: tasks/group_seed_check.yml
      when: cluster_is_group

- name: Prepare the backup host, when seeding from a backup
  hosts: >-
    {{ query('lossless.mysql_ha.hosts', 'backup', optional=true)[:1]
       if lookup('lossless.mysql_ha.value', 'mysql_ha_seed') == 'backup' else [] }}
  # This play has one host, so its failure ends the run. With any_errors_fatal, an unreachable host would end the run
  # before the hint is shown.
  gather_facts: false
  become: true
  tasks:
    - name: Check that the latest backup can serve as clone donor
      ansible.builtin.include_tasks: tasks/seed_backup_host.yml
      vars:
        seed_new: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_new') }}"

- name: Install MySQL on the new server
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
    - name: Measure the free disk space
      ansible.builtin.include_tasks: tasks/seed_free_space.yml

    - name: Record the unit and the data directory
      ansible.builtin.set_fact:
        seed_server: {unit: "{{ __server_unit }}", datadir: "{{ __server_datadir }}"}

- name: Deploy the sidecar witness of the new server, where the inventory has sidecars
  hosts: >-
    {{ query('lossless.mysql_ha.hosts', 'database', skippable=true, topology='semi_sync')
       | intersect(lookup('lossless.mysql_ha.value', 'mysql_ha_new')) }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Deploy the witness of this host
      ansible.builtin.import_tasks: tasks/witness.yml

- name: Create the new server's replication account on the existing servers
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') | reject('in', lookup('lossless.mysql_ha.value', 'mysql_ha_new')) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Create the accounts
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: accounts_only

- name: Copy the data to the new server before registering it
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control', topology='semi_sync') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Give new identities to survivors of a restored cluster
      run_once: true
      ansible.builtin.include_tasks: tasks/seed_new_identity.yml
      vars:
        seed_new: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_new') | intersect(lookup('lossless.mysql_ha.value', 'mysql_ha_expendable')) }}"
        seed_members: "{{ query('lossless.mysql_ha.members') }}"
      when: seed_new | length > 0 and not ansible_check_mode

    - name: Seed the new members
      run_once: true
      ansible.builtin.include_tasks: "tasks/seed_{{ lookup('lossless.mysql_ha.value', 'mysql_ha_seed') }}.yml"
      vars:
        seed_new: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_new') }}"
        seed_members: "{{ query('lossless.mysql_ha.members') }}"

- name: Register the new server and enable semi-sync on it
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control', topology='semi_sync') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  roles:
    - role: lossless.mysql_ha.replication

- name: Join the new server to the InnoDB Cluster
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', topology='innodb_cluster') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.import_tasks: tasks/end_check_mode_on_new_hosts.yml
  roles:
    - role: lossless.mysql_ha.innodb_cluster

- name: Deploy the keepers with the new member list
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', topology='semi_sync') }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  roles:
    - role: lossless.mysql_ha.vip

- name: Add the new member to HAProxy
  hosts: "{{ query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true, topology='semi_sync') }}"
  gather_facts: false
  become: true
  roles:
    - role: lossless.mysql_ha.haproxy

- name: Add the new member to the manager, the consistency checks and the backups
  hosts: "{{ query('lossless.mysql_ha.hosts', 'manager') | union(query('lossless.mysql_ha.hosts', 'backup', optional=true)) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Update the member list of the services
      ansible.builtin.include_tasks: tasks/services.yml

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
        status_name: add_replica
        status_title: Replica added
