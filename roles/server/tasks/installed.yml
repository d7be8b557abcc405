---
- name: Install | Find mysqld
  ansible.builtin.stat:
    path: "{{ __server_path }}"
    get_checksum: false
  loop: "{{ __server_mysqld_paths }}"
  loop_control:
    loop_var: __server_path
  register: __server_mysqld_found

# In check mode nothing was installed.
- name: Install | Look for the library of the services
  ansible.builtin.stat:
    path: "{{ __server_library }}"
    get_checksum: false
  register: __server_library_there

- name: Install | Detect a new host in check mode
  ansible.builtin.set_fact:
    server_is_new: >-
      {{ ansible_check_mode and (not __server_library_there.stat.exists
         or __server_mysqld_found.results | selectattr('stat.exists') | list | length == 0) }}

- name: Install | Require mysqld
  ansible.builtin.assert:
    that: __server_mysqld_found.results | selectattr('stat.exists') | list | length > 0
    fail_msg: >-
      mysqld was not found at {{ __server_mysqld_paths | join(' or ') }}. Install MySQL first, or set
      server_install_from to a package source.
    quiet: true
  when: not server_is_new | bool

- name: Install | Read the version of mysqld
  ansible.builtin.command:
    argv:
      - "{{ (__server_mysqld_found.results | selectattr('stat.exists') | first).stat.path }}"
      - --no-defaults
      - --version
  register: __server_mysqld_version
  changed_when: false
  check_mode: false
  when: not server_is_new | bool

- name: Install | Record the path and version of mysqld
  ansible.builtin.set_fact:
    __server_mysqld: "{{ (__server_mysqld_found.results | selectattr('stat.exists') | first).stat.path }}"
    __server_version: >-
      {{ (__server_mysqld_version.stdout | split('Ver ') | last)
         | regex_search('^[0-9]+[.][0-9]+[.][0-9]+') | default('0.0.0', true) }}
  when: not server_is_new | bool

- name: Install | Check that the version is supported
  ansible.builtin.assert:
    that:
      - "'mariadb' not in __server_mysqld_version.stdout | lower"
      - __server_version is version('8.0.26', '>=')
    fail_msg: >-
      {{ inventory_hostname }} has "{{ __server_mysqld_version.stdout }}". This role supports MySQL 8.0.26 and later.
    quiet: true
  when: not server_is_new | bool
