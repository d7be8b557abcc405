---
- name: Deploy a lossless cluster
  ansible.builtin.import_playbook: lossless.mysql_ha.site

- name: Create a table that is identical on all servers
  hosts: mysql
  gather_facts: false
  become: true
  tasks:
    - name: Find the primary
      ansible.builtin.include_tasks: ../shared/tasks/primary.yml

    - name: Create the table and insert rows
      when: inventory_hostname == molecule_primary
      ansible.builtin.command:
        argv:
          - mysql
          - --execute
          - >-
            DROP DATABASE IF EXISTS molecule_bank; CREATE DATABASE molecule_bank;
            CREATE TABLE molecule_bank.account (id INT PRIMARY KEY, cents BIGINT NOT NULL);
            INSERT INTO molecule_bank.account VALUES (1, 100), (2, 200), (3, 300)
      changed_when: true

    - name: Wait for the rows to replicate
      ansible.builtin.include_tasks: ../shared/tasks/query.yml
      vars:
        question: SELECT COALESCE(SUM(cents), 0) FROM molecule_bank.account
        answer: "600"
