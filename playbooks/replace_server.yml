---
# Replaces a permanently lost or broken server with a new one, without stopping writes. Safe to run again.
# Both must be in the inventory. The old server is contacted only over the MySQL protocol and may be unreachable. Remove
# it from the inventory afterwards.
# Variables: mysql_ha_old, mysql_ha_new; mysql_ha_donor, mysql_ha_clone_bandwidth and mysql_ha_seed as in add_replica.
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: replace_server

- name: Validate the server names and check that the old server can be removed
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults: &connection
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Check the names of the old and the new server
      run_once: true
      ansible.builtin.include_tasks: tasks/seed_names.yml
      vars:
        seed_new: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_new') }}"
        seed_old: "{{ [lookup('lossless.mysql_ha.value', 'mysql_ha_old')] | select }}"

    - name: Require the name of the old server
      run_once: true
      ansible.builtin.assert:
        that: lookup('lossless.mysql_ha.value', 'mysql_ha_old') != ''
        fail_msg: No server to replace was given. Add -e mysql_ha_old=NAME.
        quiet: true

    # Checked before any change. A server that an earlier run has already deregistered passes.
    - name: Check that the cluster can do without the old server
      run_once: true
      ansible.builtin.include_tasks: tasks/replace_take_out.yml
      vars:
        replace_check: true
      when: not cluster_is_group

    - name: Check that the group can take a new member
      run_once: true
      ansible.builtin.include_tasks: tasks/group_seed_check.yml
      when: cluster_is_group

    # A mistyped name must not cost the group a member.
    - name: Check that the new server is not the primary
      run_once: true
      ansible.builtin.assert:
        that: seed_topology.primary not in lookup('lossless.mysql_ha.value', 'mysql_ha_new')
        fail_msg: >-
          {{ seed_topology.primary }} is the primary, not a new server. Correct mysql_ha_new. To only remove a member, run the
          playbook lossless.mysql_ha.site with -e mysql_ha_remove=NAME. Nothing was changed.
        quiet: true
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

- name: Take the old server out of service
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control', topology='semi_sync') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults: *connection
  vars: &without_the_old
    replace_members: >-
      {{ query('lossless.mysql_ha.members')
         | rejectattr('name', 'equalto', lookup('lossless.mysql_ha.value', 'mysql_ha_old')) | list }}
  tasks:
    # A mistyped name must not cost the cluster a member. The donor is checked later, once the accounts exist.
    - name: Check that the new server may be overwritten
      run_once: true
      ansible.builtin.include_tasks: {file: tasks/seed_clone.yml, apply: {check_mode: true}}
      vars:
        seed_new: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_new') }}"
        seed_members: "{{ replace_members }}"
        seed_looks: true
        seed_minds: [member_is_primary, server_is_writable, is_a_source, recipient_has_data, proof_withdrawn]

    - name: Remove the old server from the semi-sync replicas
      run_once: true
      ansible.builtin.include_tasks: tasks/replace_take_out.yml
      vars:
        replace_check: false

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
  hosts: >-
    {{ query('lossless.mysql_ha.hosts', 'database')
       | reject('in', query('lossless.mysql_ha.value', 'mysql_ha_new', 'mysql_ha_old') | flatten) }}
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Create the accounts
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: accounts_only

- name: Copy the data to the new server, then register it
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control', topology='semi_sync') }}"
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

    - name: Register the new server and deregister the old one
      ansible.builtin.include_role:
        name: lossless.mysql_ha.replication
      vars:
        replication_members: "{{ replace_members }}"

- name: Join the new server to the InnoDB Cluster, then remove the old one
  hosts: >-
    {{ query('lossless.mysql_ha.hosts', 'database', topology='innodb_cluster')
       | reject('equalto', lookup('lossless.mysql_ha.value', 'mysql_ha_old')) | list }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.import_tasks: tasks/end_check_mode_on_new_hosts.yml
  roles:
    - role: lossless.mysql_ha.innodb_cluster
      vars:
        __innodb_cluster_replaced: "{{ query('lossless.mysql_ha.value', 'mysql_ha_old') }}"

- name: Remove the group configuration from the old server, if it is reachable
  hosts: >-
    {{ query('lossless.mysql_ha.hosts', 'database', topology='innodb_cluster')
       | select('equalto', lookup('lossless.mysql_ha.value', 'mysql_ha_old')) | list }}
  gather_facts: false
  become: true
  tasks:
    # Without this file the group service does not start. A broken host may be unable to run a module.
    - name: Remove the file with the group's passwords
      ansible.builtin.file:
        path: /etc/lossless-mysql-ha/group.json
        state: absent
      register: replace_group_config
      ignore_unreachable: true
      failed_when: false

    - name: Warn that the old server still has the group's passwords
      ansible.builtin.debug:
        msg: >-
          WARNING: /etc/lossless-mysql-ha/group.json could not be removed from {{ inventory_hostname }}
          ({{ replace_group_config.msg | default('no reason given') }}). It holds two passwords of the cluster. Delete it
          there, or run the playbook lossless.mysql_ha.change_passwords with new passwords.
      when: replace_group_config.state | default('') != 'absent'

- name: Deploy the keepers with the new member list
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', topology='semi_sync') | reject('in', query('lossless.mysql_ha.value', 'mysql_ha_old')) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  roles:
    - role: lossless.mysql_ha.vip

- name: Replace the member in HAProxy
  hosts: "{{ query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true, topology='semi_sync') }}"
  gather_facts: false
  become: true
  vars: *without_the_old
  roles:
    - role: lossless.mysql_ha.haproxy
      haproxy_members: "{{ replace_members }}"

- name: Replace the member in the manager, the consistency checks and the backups
  hosts: "{{ query('lossless.mysql_ha.hosts', 'manager') | union(query('lossless.mysql_ha.hosts', 'backup', optional=true)) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  vars: *without_the_old
  tasks:
    # Store the list as a fact: mysql_ha_members cannot be defined by a lookup that itself reads mysql_ha_members.
    - name: Record the remaining members
      ansible.builtin.set_fact:
        replace_left: "{{ replace_members }}"

    - name: Update the member list of the services
      ansible.builtin.include_tasks: tasks/services.yml
      vars:
        mysql_ha_members: "{{ replace_left }}"

- name: Report the result
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  vars: *without_the_old
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') | combine({'members': replace_members}) }}"
  tasks:
    - name: Show the cluster status
      run_once: true
      ansible.builtin.include_tasks: tasks/status.yml
      vars:
        status_name: replace_server
        status_title: Server replaced

    - name: Show the remaining manual step
      run_once: true
      ansible.builtin.debug:
        msg: >-
          Remove {{ lookup('lossless.mysql_ha.value', 'mysql_ha_old') }} from the inventory now: until then, site and
          add_replica treat it as a member, and can bring it back. If it ever starts again by itself, it
          is read-only and {{ 'cannot rejoin the group' if cluster_is_group else 'does not replicate, and its account is locked' }}.
