---
- name: Wipe the hosts
  ansible.builtin.import_playbook: ../shared/wipe.yml

- name: Install MySQL without replication
  hosts: mysql
  gather_facts: true
  become: true
  roles:
    - role: lossless.mysql_ha.server

- name: Set up an asynchronous pair manually
  hosts: mysql
  gather_facts: false
  become: true
  tasks:
    - name: Make the first server writable and load data
      when: inventory_hostname == groups.mysql[0]
      ansible.builtin.command:
        argv:
          - mysql
          - --execute
          - >-
            SET GLOBAL super_read_only = OFF; SET GLOBAL read_only = OFF; CREATE DATABASE shop;
            CREATE TABLE shop.orders (id INT AUTO_INCREMENT PRIMARY KEY, amount INT NOT NULL);
            INSERT INTO shop.orders (amount) VALUES (1), (2), (3);
            CREATE USER by_hand@'%' IDENTIFIED BY 'Made-by-hand-1'; GRANT REPLICATION SLAVE ON *.* TO by_hand@'%'
      changed_when: true

    - name: Make the second server its replica
      when: inventory_hostname == groups.mysql[1]
      ansible.builtin.command:
        argv:
          - mysql
          - --execute
          - >-
            CHANGE REPLICATION SOURCE TO SOURCE_HOST = '{{ hostvars[groups.mysql[0]].ansible_host }}', SOURCE_USER = 'by_hand',
            SOURCE_PASSWORD = 'Made-by-hand-1', SOURCE_SSL = 1, SOURCE_AUTO_POSITION = 1; START REPLICA
      changed_when: true

    - name: Wait for the data to replicate
      when: inventory_hostname == groups.mysql[1]
      ansible.builtin.include_tasks: ../shared/tasks/query.yml
      vars:
        question: SELECT COUNT(*) FROM shop.orders
        answer: "3"
