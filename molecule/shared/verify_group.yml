---
# Variable: primaries, the expected number of primaries.
- name: Check that all members are online
  hosts: mysql
  gather_facts: false
  become: true
  tasks:
    - name: Check that each member sees all members and the expected primaries
      ansible.builtin.include_tasks: tasks/query.yml
      vars:
        question: >-
          SELECT CONCAT_WS(' ', SUM(MEMBER_STATE = 'ONLINE'), SUM(MEMBER_ROLE = 'PRIMARY'))
          FROM performance_schema.replication_group_members
        answer: "{{ groups.mysql | length }} {{ primaries }}"

    - name: Check that Router is registered in the metadata
      ansible.builtin.include_tasks: tasks/query.yml
      vars:
        question: SELECT attributes->>'$.RWEndpoint' FROM mysql_innodb_cluster_metadata.routers WHERE router_name = 'lab'
        answer: "6446"
