---
- name: Initialize | List the contents of the data directory
  ansible.builtin.find:
    paths: "{{ __server_datadir }}"
    file_type: any
    hidden: true
    excludes:
      - lost+found
  register: __server_datadir_content

- name: Initialize | Require an empty data directory
  ansible.builtin.assert:
    that: __server_datadir_content.matched == 0
    fail_msg: >-
      Cannot initialize {{ __server_datadir }} on {{ inventory_hostname }}: it is not empty and has no data dictionary
      (mysql.ibd). If an interrupted initialization left these files, remove them and run the playbook again. If it
      holds data, repair it first.
    quiet: true

# Done during initialization, so that it creates no transaction and root never has an empty password.
- name: Initialize | Write the init file that enables socket authentication for root
  ansible.builtin.copy:
    content: |
      -- Each statement in this file must be on one line.
      UPDATE mysql.user SET plugin = 'auth_socket', authentication_string = '' WHERE User = 'root';
    dest: "{{ __server_directory }}/initialize.sql"
    owner: root
    group: root
    mode: "0644"

- name: Initialize | Initialize the data directory
  ansible.builtin.command:
    argv:
      - "{{ __server_mysqld }}"
      - --user=mysql
      - --initialize-insecure
      - --skip-log-bin
      # Overrides any existing option file: without autocommit, the initialization script of MySQL 8.0 fails.
      - --autocommit=ON
      - "--init-file={{ __server_directory }}/initialize.sql"
    creates: "{{ __server_datadir }}/mysql.ibd"
