---
# Verifies a backup: restores it on the backup host, compares every row with the live cluster, and removes the copy.
# Does not change the cluster. The play fails unless the verdict is pass.
#   -e mysql_ha_verify_backup=20261223T011500Z-clone    verify that backup; by default the next one that is due
#   -e mysql_ha_verify_backup=offsite                   download the newest backup, and verify the off-site copy alone
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: restore_verification

- name: Restore a backup and compare it with the primary
  hosts: "{{ query('lossless.mysql_ha.hosts', 'backup') }}"
  gather_facts: false
  any_errors_fatal: true
  become: true
  vars_files: [vars/connection.yml]
  tasks:
    - name: Verify the backup
      ansible.builtin.include_tasks: tasks/verify_backup.yml
      vars:
        verified_backup: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_verify_backup') }}"
