---
- name: Verify lossless replication on the servers
  hosts: mysql
  gather_facts: false
  become: true
  tasks:
    - name: Read read_only
      ansible.builtin.command:
        argv: [mysql, --batch, --skip-column-names, --execute, "SELECT @@read_only"]
      register: read_only
      changed_when: false

    - name: Check that exactly one server is writable
      ansible.builtin.assert:
        that: ansible_play_hosts_all | map('extract', hostvars) | map(attribute='read_only.stdout') | select('equalto', '0') | length == 1
        quiet: true

    - name: Check that the primary waits for one of two semi-sync replicas, AFTER_SYNC, without a timeout
      when: read_only.stdout == '0'
      ansible.builtin.include_tasks: ../shared/tasks/query.yml
      vars:
        question: >-
          SELECT CONCAT_WS(' ', @@rpl_semi_sync_source_enabled, @@rpl_semi_sync_source_wait_for_replica_count,
          @@rpl_semi_sync_source_wait_point, @@rpl_semi_sync_source_timeout, @@rpl_semi_sync_source_wait_no_replica,
          (SELECT VARIABLE_VALUE FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Rpl_semi_sync_source_clients'))
        answer: 1 1 AFTER_SYNC 4294967295 1 2

    - name: Check that the replicas acknowledge and keep their relay logs
      when: read_only.stdout == '1'
      ansible.builtin.include_tasks: ../shared/tasks/query.yml
      vars:
        question: >-
          SELECT CONCAT_WS(' ', @@super_read_only, @@rpl_semi_sync_replica_enabled, @@rpl_semi_sync_source_enabled,
          @@relay_log_recovery, @@sync_relay_log, (SELECT SERVICE_STATE FROM performance_schema.replication_connection_status),
          (SELECT SERVICE_STATE FROM performance_schema.replication_applier_status))
        answer: 1 1 0 0 1 ON ON

    - name: Check that every server has the membership record
      ansible.builtin.include_tasks: ../shared/tasks/query.yml
      vars:
        question: SELECT COUNT(*) > 0 FROM lossless_ha.term WHERE term = 1 AND k = 1 AND JSON_LENGTH(members) = 3
        answer: "1"
