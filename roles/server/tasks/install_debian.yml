---
- name: Install | Install python3-debian to manage repositories
  ansible.builtin.include_tasks: packages.yml
  vars:
    server_install: [python3-debian]
  when: server_install_from in ['mysql_repository', 'percona_repository']

- name: Install | Add the MySQL repository
  ansible.builtin.deb822_repository:
    name: mysql-community
    types: deb
    uris: "{{ server_mysql_apt_uri }}"
    suites: "{{ server_mysql_apt_suite }}"
    components: "{{ server_mysql_apt_component }}"
    signed_by: "{{ server_mysql_key }}"
  when: server_install_from == 'mysql_repository' and __server_can_add_repository

- name: Install | Add the Percona repository
  ansible.builtin.deb822_repository:
    name: percona-server
    types: deb
    uris: "{{ server_percona_apt_uri }}"
    suites: "{{ server_percona_apt_suite }}"
    components: main
    signed_by: "{{ server_percona_key }}"
  when: server_install_from == 'percona_repository' and __server_can_add_repository

- name: Install | Add the repository of Percona's dependencies
  ansible.builtin.deb822_repository:
    name: percona-telemetry
    types: deb
    uris: "{{ server_percona_telemetry_apt_uri }}"
    suites: "{{ server_percona_apt_suite }}"
    components: main
    signed_by: "{{ server_percona_key }}"
  when: server_install_from == 'percona_repository' and __server_can_add_repository

- name: Install | Look for missing packages
  lossless.mysql_ha.mysql_host_info:
    packages: "{{ __server_wanted_packages }}"
  register: __server_packages_found

# The package server is contacted only if a package is missing.
- name: Install | Install the packages
  ansible.builtin.apt:
    name: "{{ __server_packages_found.missing_packages }}"
    state: present
    install_recommends: false
    update_cache: true
    # The package would start the server with its own configuration.
    policy_rc_d: 101
    # On a host that is not a database host, never remove a package to resolve a conflict.
    fail_on_autoremove: "{{ __server_is_guest | default(false) }}"
  environment:
    PERCONA_TELEMETRY_DISABLE: "1"
  register: __server_apt
  changed_when: true
  failed_when: __server_apt is failed and not (ansible_check_mode and __server_apt.msg is search(__server_apt_unprepared))
  when: __server_packages_found.missing_packages | length > 0
