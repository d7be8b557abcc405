---
- name: Check that no server is writable and both survivors keep reconnecting
  hosts: mysql
  gather_facts: false
  become: true
  tasks:
    - name: Check whether mysqld is running
      ansible.builtin.command:
        argv: [systemctl, is-active, mysql.service]
      register: active
      changed_when: false
      failed_when: active.rc not in [0, 3]

    - name: Check that the server is read-only and its receiver is connecting
      when: active.stdout == 'active'
      ansible.builtin.include_tasks: ../shared/tasks/query.yml
      vars:
        question: >-
          SELECT CONCAT_WS(' ', @@read_only, @@super_read_only, SERVICE_STATE)
          FROM performance_schema.replication_connection_status
        answer: 1 1 CONNECTING
