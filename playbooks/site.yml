---
# Deploys a lossless semi-sync cluster with automatic failover, or with mysql_ha_innodb_cluster an InnoDB Cluster and its
# Routers, starting from empty hosts. Safe to run again: it changes only what differs. Once the cluster is deployed, it
# leaves out hosts that are unreachable. The plays of the other topology have no hosts.
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: site

- name: Find the hosts that are reachable
  hosts: >-
    {{ query('lossless.mysql_ha.hosts', 'database', 'control', skippable=true)
    + query('lossless.mysql_ha.hosts', 'application', 'manager', 'haproxy', 'witness', optional=true, stand_in=false, skippable=true) }}
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Leave out the unreachable hosts
      ansible.builtin.include_tasks: tasks/find_unreachable.yml

    - name: Check that the run can do without them
      ansible.builtin.assert:
        that: site_is_deployed and not site_needs_all_hosts | default(false)
        fail_msg: >-
          Cannot reach {{ groups.lossless_unreachable | sort | join(', ') }}, and
          {{ 'this playbook' if site_is_deployed else 'a first deployment' }} needs every host. Nothing was changed.
          {{ hostvars[groups.lossless_unreachable | sort | first].find_unreachable_probe.msg | default('') }}
        quiet: true
      vars:
        site_is_deployed: >-
          {{ ansible_play_hosts | map('extract', hostvars, 'find_unreachable_probe') | selectattr('rc', 'defined')
             | selectattr('rc', 'eq', 0) | list | length > 0 }}
      run_once: true
      when: groups.lossless_unreachable is defined

- name: Check the HAProxy hosts
  hosts: "{{ query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true, reachable=true, topology='semi_sync') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check variables and ports
      ansible.builtin.include_role:
        name: lossless.mysql_ha.haproxy
        tasks_from: check

- name: Deploy the MySQL servers
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', skippable=true, reachable=true) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: Require the password of the group account
      ansible.builtin.assert:
        that: lookup('lossless.mysql_ha.value', 'mysql_ha_group_password') != ''
        quiet: true
      when: lookup('lossless.mysql_ha.value', 'mysql_ha_innodb_cluster')

    - name: Check the write port, the health port and the VIPs
      ansible.builtin.include_role:
        name: lossless.mysql_ha.vip
        tasks_from: check
      when: not lookup('lossless.mysql_ha.value', 'mysql_ha_innodb_cluster')
  roles:
    - role: lossless.mysql_ha.server

- name: Install the CA certificate on the hosts that connect to the servers
  hosts: >-
    {{ query('lossless.mysql_ha.hosts', 'control', skippable=true, reachable=true)
    + query('lossless.mysql_ha.hosts', 'application', 'manager', optional=true, stand_in=false, skippable=true, reachable=true) }}
  gather_facts: false
  become: true
  any_errors_fatal: "{{ site_changes_ca | default(false) }}"
  pre_tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.import_tasks: tasks/end_check_mode_on_new_hosts.yml
  tasks:
    - name: Install the CA certificate and PyMySQL
      ansible.builtin.import_tasks: tasks/prepare_clients.yml

- name: Install a changed CA certificate on the backup host
  hosts: "{{ query('lossless.mysql_ha.hosts', 'backup', optional=true, skippable=true) }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Install the CA certificate
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: ca_client
      when: not ansible_check_mode and (site_changes_ca | default(false) or server_tls_replace_ca | default(false) | bool)

- name: Deploy the witnesses, where the inventory has any
  hosts: >-
    {{ query('lossless.mysql_ha.hosts', 'database', 'witness', optional=true, skippable=true, reachable=true, topology='semi_sync') }}
  gather_facts: false
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.import_tasks: tasks/end_check_mode_on_new_hosts.yml
  tasks:
    - name: Deploy the witness of this host
      ansible.builtin.import_tasks: tasks/witness.yml

- name: Configure lossless replication
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control', skippable=true, reachable=true, topology='semi_sync') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  pre_tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.import_tasks: tasks/end_check_mode_on_new_hosts.yml
  roles:
    - role: lossless.mysql_ha.replication

- name: Create the InnoDB Cluster
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', skippable=true, reachable=true, topology='innodb_cluster') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.import_tasks: tasks/end_check_mode_on_new_hosts.yml

    - name: Say that the group is not checked
      ansible.builtin.debug:
        msg: "NOT CHECKED: the InnoDB Cluster. Check mode can show its changes only after those of the accounts are applied."
      when: &lacks_accounts >-
        ansible_check_mode and ansible_play_hosts | map('extract', hostvars, '__server_accounts_made') | select('changed') | length > 0

    - name: End the play in check mode if the accounts do not exist yet
      ansible.builtin.meta: end_play
      when: *lacks_accounts
  roles:
    - role: lossless.mysql_ha.innodb_cluster

# An account change is written to the binlog only while semi-sync replicas can acknowledge it, as they now can.
- name: Replicate the pending account changes
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', skippable=true, reachable=true) }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.import_tasks: tasks/end_check_mode_on_new_hosts.yml
  tasks:
    - name: Write the account changes to the binlog
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: accounts_only
      when: __server_accounts_made.pending | default(false)

    - name: Remove a sidecar witness that is no longer used
      ansible.builtin.include_role:
        name: lossless.mysql_ha.witness
        tasks_from: remove
      when:
        - __server_host.paths['/etc/lossless-mysql-ha/witness/witness.json'].exists | default(false)
        - lookup('lossless.mysql_ha.value', 'mysql_ha_acknowledgement') != 'witness'

- name: Deploy the keepers, which hold the lease, the write port and the VIPs
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', skippable=true, reachable=true, topology='semi_sync') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.import_tasks: tasks/end_check_mode_on_new_hosts.yml
  roles:
    - role: lossless.mysql_ha.vip
      vars:
        # Unless tags have skipped them, the role's checks have run and the library is installed.
        __vip_is_prepared: "{{ __vip_host is defined and __server_host is defined }}"

- name: Deploy the manager, where the inventory has hosts for it
  hosts: "{{ query('lossless.mysql_ha.hosts', 'manager', optional=true, stand_in=false, skippable=true, reachable=true, topology='semi_sync') }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  pre_tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.import_tasks: tasks/end_check_mode_on_new_hosts.yml
  roles:
    - role: lossless.mysql_ha.manager
      manager_forget_clusters: false
  tasks:
    - name: Unregister the HAProxy hosts if the inventory has none
      ansible.builtin.include_role:
        name: lossless.mysql_ha.haproxy
        tasks_from: register
      when:
        - inventory_hostname == ansible_play_batch[0]
        - query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true) | length == 0

- name: Deploy the manager of a group, where the inventory has hosts for it or it is installed
  hosts: "{{ query('lossless.mysql_ha.hosts', 'manager', skippable=true, reachable=true, topology='innodb_cluster') }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Update the cluster type in the manager
      ansible.builtin.include_tasks: tasks/update_manager.yml

- name: Deploy MySQL Router, where the inventory has its password
  hosts: >-
    {{ query('lossless.mysql_ha.hosts', 'application', optional=true, skippable=true, reachable=true, topology='innodb_cluster')
       if site_deploys_routers | default(true) else [] }}
  gather_facts: false
  become: true
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.import_tasks: tasks/end_check_mode_on_new_hosts.yml

    # Router needs the metadata and its account, which check mode has not created.
    - name: Deploy MySQL Router
      ansible.builtin.include_role:
        name: lossless.mysql_ha.router
      when:
        - lookup('lossless.mysql_ha.value', 'mysql_ha_router_password', optional=true) != ''
        - not ansible_check_mode or site_group_is_converged
      vars:
        site_group_is_converged: >-
          {{ query('lossless.mysql_ha.hosts', 'database', skippable=true) | map('extract', hostvars)
             | selectattr('innodb_cluster_result.plan', 'defined') | rejectattr('innodb_cluster_result.plan') | list | length > 0 }}

- name: Deploy HAProxy, where the inventory has hosts for it
  hosts: "{{ query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true, reachable=true, topology='semi_sync') }}"
  gather_facts: false
  become: true
  pre_tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.import_tasks: tasks/end_check_mode_on_new_hosts.yml
  roles:
    - role: lossless.mysql_ha.haproxy

- name: Deploy MySQL Router in front of HAProxy, where the inventory asks for connection sharing
  hosts: "{{ query('lossless.mysql_ha.hosts', 'application', optional=true, stand_in=false, skippable=true, reachable=true, topology='semi_sync') }}"
  gather_facts: false
  become: true
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Deploy MySQL Router
      when: lookup('lossless.mysql_ha.value', 'mysql_ha_connection_sharing')
      block:
        - name: Skip what check mode cannot predict
          ansible.builtin.import_tasks: tasks/end_check_mode_on_new_hosts.yml

        - name: Run the role router
          ansible.builtin.include_role:
            name: lossless.mysql_ha.router

- name: Create the applications' databases and users, and deploy mysqld_exporter
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', skippable=true, reachable=true) }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.import_tasks: tasks/end_check_mode_on_new_hosts.yml

    - name: Apply mysql_ha_databases and mysql_ha_users
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: applications
        apply:
          tags: [mysql_ha_applications]
      tags: [mysql_ha_applications]
      when: query('lossless.mysql_ha.value', 'mysql_ha_databases', 'mysql_ha_users') is any

    - name: Deploy mysqld_exporter, where the inventory has its port
      ansible.builtin.include_role:
        name: lossless.mysql_ha.exporter
      when: lookup('lossless.mysql_ha.value', 'mysql_ha_exporter_port') > 0

- name: Report the result
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control', skippable=true, reachable=true) }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  pre_tasks:
    - name: Skip what check mode cannot predict
      ansible.builtin.import_tasks: tasks/end_check_mode_on_new_hosts.yml
  tasks:
    # The cluster is deployed by now, so the planner only warns.
    - name: Warn of the losses that the layout does not survive
      when: inventory_hostname == ansible_play_hosts_all[0]
      block:
        - name: Compute the effect of each loss
          ansible.builtin.include_tasks: tasks/layout.yml
      rescue:
        - name: Warn that the layout was not checked
          ansible.builtin.debug:
            msg: >-
              The layout was not checked, for the reason above. The deployment is not affected. Fix it, and run the
              playbook lossless.mysql_ha.layout.

    - name: Show the cluster status
      run_once: true
      ansible.builtin.include_tasks: tasks/status.yml
      vars:
        status_name: "{{ site_report | default('site') }}"
        status_title: Deployment

    - name: Show how to connect
      ansible.builtin.debug:
        msg: "{{ lookup('ansible.builtin.template', 'templates/connect.j2').splitlines() }}"
      run_once: true

    - name: Name the hosts that were left out
      ansible.builtin.debug:
        msg: >-
          WARNING: {{ groups.lossless_unreachable | sort | join(', ') }} could not be reached, and keep their old configuration. Run
          this playbook again when they are back.
      run_once: true
      when: groups.lossless_unreachable is defined
