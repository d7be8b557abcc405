---
- name: Install | repositories can be written
  ansible.builtin.apt:
    name: python3-debian
    update_cache: true
    cache_valid_time: 3600
  when: server_install_from in ['mysql_repository', 'percona_repository']

- name: Install | repository of MySQL
  ansible.builtin.deb822_repository:
    name: mysql-community
    types: deb
    uris: "{{ server_mysql_apt_uri }}"
    suites: "{{ server_mysql_apt_suite }}"
    components: "{{ server_mysql_apt_component }}"
    signed_by: "{{ server_mysql_key }}"
  when: server_install_from == 'mysql_repository'

- name: Install | repository of Percona
  ansible.builtin.deb822_repository:
    name: percona-server
    types: deb
    uris: "{{ server_percona_apt_uri }}"
    suites: "{{ server_percona_apt_suite }}"
    components: main
    signed_by: "{{ server_percona_key }}"
  when: server_install_from == 'percona_repository'

- name: Install | repository of what Percona's packages need
  ansible.builtin.deb822_repository:
    name: percona-telemetry
    types: deb
    uris: "{{ server_percona_telemetry_apt_uri }}"
    suites: "{{ server_percona_apt_suite }}"
    components: main
    signed_by: "{{ server_percona_key }}"
  when: server_install_from == 'percona_repository'

- name: Install | what is installed
  ansible.builtin.package_facts:
    manager: auto

# Nothing is asked of the package server when nothing is missing.
- name: Install | packages
  ansible.builtin.apt:
    name: "{{ __server_missing_packages }}"
    state: present
    install_recommends: false
    update_cache: true
    # The package would start the server with its own configuration.
    policy_rc_d: 101
    # On somebody else's host nothing makes room for a package that does not get on with it.
    fail_on_autoremove: "{{ __server_is_guest | default(false) }}"
  environment:
    PERCONA_TELEMETRY_DISABLE: "1"
  when: __server_missing_packages | length > 0
  vars:
    __server_missing_packages: >-
      {{ __server_wanted_packages | difference(ansible_facts.packages.keys()) }}
