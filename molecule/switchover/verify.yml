---
- name: Check that the second server is the primary and the others replicate from it
  hosts: mysql
  gather_facts: false
  become: true
  tasks:
    - name: Check that all other servers are read-only
      ansible.builtin.include_tasks: ../shared/tasks/query.yml
      vars:
        question: SELECT CONCAT_WS(' ', @@read_only, @@super_read_only)
        answer: "{{ '0 0' if inventory_hostname == groups.mysql[1] else '1 1' }}"

    - name: Check that both replicas replicate from it
      when: inventory_hostname != groups.mysql[1]
      ansible.builtin.include_tasks: ../shared/tasks/query.yml
      vars:
        question: >-
          SELECT CONCAT_WS(' ', HOST, SERVICE_STATE) FROM performance_schema.replication_connection_configuration
          JOIN performance_schema.replication_connection_status USING (CHANNEL_NAME)
        answer: "{{ hostvars[groups.mysql[1]].ansible_host }} ON"

    - name: Check that both replicas are semi-sync clients
      when: inventory_hostname == groups.mysql[1]
      ansible.builtin.include_tasks: ../shared/tasks/query.yml
      vars:
        question: SELECT VARIABLE_VALUE FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Rpl_semi_sync_source_clients'
        answer: "2"
