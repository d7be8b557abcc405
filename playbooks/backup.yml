---
# Deploys binlog archiving, full backups and the catalogue on the hosts of the group mysql_backup. Safe to run again.
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: backup

- name: Create the accounts for binlog archiving and full backups
  # Change nothing if the inventory has no backup host.
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') if query('lossless.mysql_ha.hosts', 'backup') else [] }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Create the accounts
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: accounts_only

- name: Deploy the backup services
  hosts: "{{ query('lossless.mysql_ha.hosts', 'backup') }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  roles:
    - role: lossless.mysql_ha.backup

- name: Tell the manager about the backup host
  hosts: "{{ query('lossless.mysql_ha.hosts', 'manager', optional=true, skippable=true) }}"
  gather_facts: false
  become: true
  tasks:
    - name: Register the backup host
      ansible.builtin.include_tasks: tasks/register_backup_host.yml
