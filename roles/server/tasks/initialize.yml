---
# Done during initialization, so that it creates no transaction and root never has an empty password.
- name: Initialize | Write the init file that enables socket authentication for root, and list the data directory
  lossless.mysql_ha.mysql_host_files:
    files:
      - path: "{{ __server_directory }}/initialize.sql"
        content: |
          -- Each statement in this file must be on one line.
          UPDATE mysql.user SET plugin = 'auth_socket', authentication_string = '' WHERE User = 'root';
        owner: root
        group: root
        mode: "0644"
    read:
      commands:
        content: [find, -H, "{{ __server_datadir }}", -mindepth, "1", -maxdepth, "1", "!", -name, lost+found]
  register: __server_init_file

- name: Initialize | Require an empty data directory
  ansible.builtin.assert:
    that: __server_init_file.found.commands.content.stdout == ''
    fail_msg: >-
      Cannot initialize {{ __server_datadir }} on {{ inventory_hostname }}: it is not empty, and
      {% if __server_host.paths[__server_initializing].exists %}its last initialization did not finish. Remove its files and run the
      playbook again. If you have put data there since, remove {{ __server_initializing }} instead.{% else %}has no data dictionary
      (mysql.ibd). If an interrupted initialization left these files, remove them and run the playbook again. If it
      holds data, repair it first.{% endif %}
    quiet: true

- name: Initialize | Initialize the data directory
  ansible.builtin.command:
    argv:
      # mysqld creates mysql.ibd long before it has finished, so a marker file shows an interruption.
      - sh
      - -c
      - touch "$0" && sync "${0%/*}" && "$@" && rm "$0" && sync "${0%/*}"
      - "{{ __server_initializing }}"
      - "{{ __server_mysqld }}"
      - --user=mysql
      - --initialize-insecure
      - --skip-log-bin
      # Overrides any existing option file: without autocommit, the initialization script of MySQL 8.0 fails.
      - --autocommit=ON
      - "--init-file={{ __server_directory }}/initialize.sql"
    creates: "{{ __server_datadir }}/mysql.ibd"
