---
# Rotates the passwords of the collection's accounts without disconnecting any client. Put the new passwords into the
# vault, then run this playbook. Each account accepts both passwords until the last play. Safe to run again.
# The Routers of an InnoDB Cluster restart for their new password, one host at a time, which closes their connections.
- name: Check the inventory
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: change_passwords
  tasks:
    - name: Refuse while a replica is delayed
      run_once: true
      ansible.builtin.assert:
        that: change_passwords_delayed | length == 0
        fail_msg: >-
          {{ change_passwords_delayed | join(', ') }} would get the new passwords only after the replication delay, and
          could not be managed until then. Nothing was changed. Remove the delay with site and the old passwords, let the
          replica catch up, change the passwords, then set the delay again.
        quiet: true
      vars:
        change_passwords_delayed: >-
          {{ query('lossless.mysql_ha.members') | selectattr('replication_delay', 'defined')
             | selectattr('replication_delay') | map(attribute='name') | list }}

- name: Check that every member of an InnoDB Cluster will receive the new passwords
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', topology='innodb_cluster') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Require the member to be ONLINE
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: require_online

- name: Apply the new passwords to the servers, replication, and the keepers or Routers
  ansible.builtin.import_playbook: site.yml
  vars:
    # A host that was left out could not log in once the old passwords are discarded.
    site_needs_all_hosts: true

# A member that lagged did not accept the new passwords yet, so its recovery channel still has the old one.
- name: Check that every member of an InnoDB Cluster uses the new passwords
  hosts: "{{ [] if ansible_check_mode else query('lossless.mysql_ha.hosts', 'control', topology='innodb_cluster')[:1] }}"
  gather_facts: false
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection', account='group') }}"
  tasks:
    - name: Plan the remaining changes
      lossless.mysql_ha.mysql_cluster:
        recovery_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
      check_mode: true
      changed_when: false
      register: change_passwords_group

    - name: Require every member to be ONLINE with the new passwords
      ansible.builtin.assert:
        that:
          - change_passwords_group.plan | length == 0
          - change_passwords_group.status.defaultReplicaSet.status in ['OK', 'OK_NO_TOLERANCE']
        fail_msg: >-
          Cannot discard the old passwords yet: {{ (change_passwords_group.summary + change_passwords_group.plan) | map('trim') | join('; ') }}.
          Both passwords work. Run this playbook again when all members are ONLINE and have caught up.
        quiet: true

- name: Apply the new passwords to the manager, the consistency checks and the backups, where installed
  hosts: "{{ query('lossless.mysql_ha.hosts', 'manager') | union(query('lossless.mysql_ha.hosts', 'backup', optional=true)) }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Reconfigure the services
      ansible.builtin.include_tasks: tasks/services.yml

- name: Discard the old passwords
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Remove the old password from each account
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: accounts_only
      vars:
        server_discard_old_passwords: true

- name: Discard the old passwords on the witnesses
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', 'witness', optional=true, topology='semi_sync') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    witness_discard_old_passwords: true
  tasks:
    - name: Update the witness of this host
      ansible.builtin.import_tasks: tasks/witness.yml
