---
# Needs host.yml. In check mode nothing was installed.
- name: Install | Record the path and version of mysqld
  ansible.builtin.set_fact:
    server_is_new: >-
      {{ ansible_check_mode and (not __server_host.paths[__server_library].exists or __server_mysqld_found == '') }}
    __server_mysqld: "{{ __server_mysqld_found }}"
    __server_version: >-
      {{ (__server_host.commands.version.stdout | split('Ver ') | last)
         | regex_search('^[0-9]+[.][0-9]+[.][0-9]+') | default('0.0.0', true) }}
  vars:
    __server_mysqld_found: >-
      {{ __server_mysqld_paths | select('in', __server_host.paths | dict2items | selectattr('value.exists') | map(attribute='key'))
         | first | default('') }}

- name: Install | Require mysqld
  ansible.builtin.assert:
    that: __server_mysqld != ''
    fail_msg: >-
      mysqld was not found at {{ __server_mysqld_paths | join(' or ') }}. Install MySQL first, or set
      server_install_from to a package source.
    quiet: true
  when: not server_is_new | bool

- name: Install | Check that the version is supported
  ansible.builtin.assert:
    that:
      - "'mariadb' not in __server_host.commands.version.stdout | lower"
      - __server_version is version('8.0.26', '>=')
    fail_msg: >-
      {{ inventory_hostname }} has "{{ __server_host.commands.version.stdout or __server_host.commands.version.stderr }}".
      This role supports MySQL 8.0.26 and later.
    quiet: true
  when: not server_is_new | bool
