---
# Rotates the passwords of the collection's accounts without disconnecting any client. Put the new passwords into the
# vault, then run this playbook. Each account accepts both passwords until the last play. Safe to run again.
- name: Check the inventory
  hosts: all
  gather_facts: false
  any_errors_fatal: true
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

- name: Apply the new passwords to the servers, replication and the keepers
  ansible.builtin.import_playbook: site.yml
  vars:
    # A host that was left out could not log in once the old passwords are discarded.
    site_needs_all_hosts: true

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
