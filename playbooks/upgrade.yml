---
# Rolling upgrade without stopping writes: the replicas one at a time, a switchover, the former primary, then the backup
# host. The Routers of an InnoDB Cluster come first. Safe to run again: it resumes where it stopped. See docs/upgrade.md.
#   (no variable)                       to the latest release of the installed series
#   -e mysql_ha_upgrade_series=8.4      to that series, after compatibility checks and a verified backup
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: upgrade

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
        rolling_action: upgrade

    - name: Check that a backup can be taken before an upgrade that cannot be rolled back
      run_once: true
      ansible.builtin.assert:
        that: query('lossless.mysql_ha.hosts', 'backup', optional=true) | length > 0
        fail_msg: >-
          An upgrade to another series cannot be rolled back, and the inventory has no backup host. Deploy one with the
          playbook lossless.mysql_ha.backup, or take a backup yourself and add -e mysql_ha_upgrade_backup=false.
          Nothing was changed.
        quiet: true
      when: query('lossless.mysql_ha.value', 'mysql_ha_upgrade_series', 'mysql_ha_upgrade_backup') is all

- name: Check for a new release
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check the server, and read the installed and the available release
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: upgrade_check

    - name: Show the planned upgrade
      ansible.builtin.debug:
        msg: >-
          {{ 'mysql_ha_upgrade_tasks determines the release' if lookup('lossless.mysql_ha.value', 'mysql_ha_upgrade_tasks')
          else ('will upgrade to ' ~ server_upgrade_release) if server_upgrade_due | bool else 'the latest release is installed' }}
          {{- lookup('lossless.mysql_ha.value', 'mysql_ha_upgrade_accept') | map('regex_replace', '^', '; accepted: ') | join }}

- name: Take and verify a backup before an upgrade to another series
  hosts: &backup_hosts "{{ query('lossless.mysql_ha.hosts', 'backup', optional=true, skippable=true) }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  tasks:
    - name: Skip this for a release of the same series
      ansible.builtin.meta: end_play
      when: lookup('lossless.mysql_ha.value', 'mysql_ha_upgrade_series') == ''

    - name: Check that the backup host can get the new release
      ansible.builtin.include_role:
        name: lossless.mysql_ha.backup
        tasks_from: upgrade
      vars:
        backup_upgrade_step: upgrade_look

    # Once a server is upgraded, an earlier run has done this.
    - name: Take and verify a backup
      when:
        - lookup('lossless.mysql_ha.value', 'mysql_ha_upgrade_backup') and not ansible_check_mode
        - query('lossless.mysql_ha.hosts', 'database') | map('extract', hostvars, 'server_upgrade_due') | map('bool') is all
      block:
        - name: Take a full backup
          ansible.builtin.include_role:
            name: lossless.mysql_ha.backup
            tasks_from: take_full

        - name: Verify the backup
          ansible.builtin.include_tasks: tasks/verify_backup.yml
          vars:
            verified_backup: "{{ backup_taken }}"

# Router must not be of an older series than any member.
- name: Upgrade the Routers of an InnoDB Cluster, one host at a time
  hosts: "{{ query('lossless.mysql_ha.hosts', 'application', optional=true, skippable=true, topology='innodb_cluster') }}"
  gather_facts: true
  become: true
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Look for MySQL Router
      ansible.builtin.stat:
        path: /etc/systemd/system/lossless-mysql-ha-router@.service
        get_checksum: false
      register: upgrade_router

    - name: Upgrade MySQL Router
      ansible.builtin.include_role:
        name: lossless.mysql_ha.router
      vars:
        router_upgrade: true
      when: upgrade_router.stat.exists

    - name: Check that Router supports the new series
      ansible.builtin.assert:
        that: __router_made.version is version(upgrade_series, '>=')
        fail_msg: >-
          Cannot upgrade to MySQL {{ upgrade_series }}: {{ inventory_hostname }} still has MySQL Router {{ __router_made.version }}.
          Set server_mysql_series for the application hosts too, or install the new Router yourself, then run the playbook
          again. No server was changed.
        quiet: true
      vars:
        upgrade_series: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_upgrade_series') }}"
      when: upgrade_series != '' and __router_made.version is defined and not ansible_check_mode

- name: Upgrade the replicas, one at a time
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') | join(',') }},!upgraded_last"
  gather_facts: true
  become: true
  serial: 1
  any_errors_fatal: true
  tasks:
    - name: Upgrade the replica
      ansible.builtin.include_tasks: tasks/upgrade_one.yml

- name: Switch over to an upgraded server
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults: *connection
  tasks:
    - name: Switch over
      ansible.builtin.import_tasks: tasks/rolling_switchover.yml
      vars:
        rolling_is_due: "{{ hostvars[upgrade_topology.primary].server_upgrade_due | bool }}"

- name: Upgrade the former primary
  hosts: upgraded_last
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Upgrade the last server
      ansible.builtin.include_tasks: tasks/upgrade_one.yml
      vars:
        __server_is_last: true

- name: Update the accounts, whose privileges differ between series
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Update the accounts
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: accounts_only
      when: lookup('lossless.mysql_ha.value', 'mysql_ha_upgrade_series') != ''

# A clone backup needs a mysqld of the servers' series that is not older than theirs.
- name: Upgrade the backup host
  hosts: *backup_hosts
  gather_facts: false
  become: true
  tasks:
    - name: Upgrade the MySQL programs
      ansible.builtin.include_role:
        name: lossless.mysql_ha.backup
        tasks_from: upgrade
      vars:
        backup_upgrade_step: upgrade_install

    - name: Start the first full backup of the new series
      ansible.builtin.include_role:
        name: lossless.mysql_ha.backup
        tasks_from: start_full
      when: query('lossless.mysql_ha.value', 'mysql_ha_upgrade_series', 'mysql_ha_upgrade_backup') is all

- name: Report the result
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults: *connection
  tasks:
    - name: Show the cluster status
      run_once: true
      ansible.builtin.include_tasks: tasks/status.yml
      vars:
        status_name: upgrade
        status_title: Upgrade
