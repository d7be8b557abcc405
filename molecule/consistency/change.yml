---
# Variables: change (SQL, executed with the binlog off).
- name: Modify one replica
  hosts: mysql
  gather_facts: false
  become: true
  tasks:
    - name: Find the primary
      ansible.builtin.include_tasks: ../shared/tasks/primary.yml

    - name: Modify the last replica
      when: inventory_hostname == (ansible_play_hosts_all | reject('eq', molecule_primary) | last)
      block:
        - name: Execute the change, bypassing replication
          ansible.builtin.command:
            argv: [mysql, --execute, "SET sql_log_bin = 0; SET GLOBAL super_read_only = 0; {{ change }}"]
          changed_when: true
      always:
        - name: Restore super_read_only
          ansible.builtin.command:
            argv: [mysql, --execute, SET GLOBAL super_read_only = 1]
          changed_when: true
