---
- name: Install | Refuse MySQL Router from the distribution
  ansible.builtin.fail:
    msg: >-
      {{ ansible_facts.distribution }} does not package MySQL Router. For {{ inventory_hostname }}, set
      mysql_ha_install_from to mysql_repository or percona_repository, or to present if you install it yourself.
  when: server_install_from == 'distribution' and 'mysql-router' in __server_wanted_packages

- name: Install | Add the MySQL repository
  ansible.builtin.yum_repository:
    name: mysql-community
    description: MySQL {{ __server_series }} Community Server
    baseurl: "{{ server_mysql_yum_baseurl }}"
    gpgkey: "{{ server_mysql_key }}"
    gpgcheck: true
    # The distribution's module of the same name would hide these packages.
    module_hotfixes: true
  when: server_install_from == 'mysql_repository'

- name: Install | Add the MySQL tools repository, which has Router
  ansible.builtin.yum_repository:
    name: mysql-tools-community
    description: MySQL Tools {{ __server_series }} Community
    baseurl: "{{ server_mysql_tools_yum_baseurl }}"
    gpgkey: "{{ server_mysql_key }}"
    gpgcheck: true
    module_hotfixes: true
  when: server_install_from == 'mysql_repository' and 'mysql-router-community' in __server_wanted_packages

- name: Install | Add the Percona repository
  ansible.builtin.yum_repository:
    name: percona-server
    description: Percona Server for MySQL {{ __server_series }}
    baseurl: "{{ server_percona_yum_baseurl }}"
    gpgkey: "{{ server_percona_key }}"
    gpgcheck: true
    module_hotfixes: true
  when: server_install_from == 'percona_repository'

- name: Install | Add the repository of Percona's dependencies
  ansible.builtin.yum_repository:
    name: percona-telemetry
    description: Percona Telemetry
    baseurl: "{{ server_percona_telemetry_yum_baseurl }}"
    gpgkey: "{{ server_percona_key }}"
    gpgcheck: true
  when: server_install_from == 'percona_repository'

- name: Install | Look for missing packages
  lossless.mysql_ha.mysql_host_info:
    packages: "{{ lookup('lossless.mysql_ha.value', 'server_packages') }}"
  register: __server_packages_found

# This contacts the vendor. For an upgrade, dnf imports a new key by itself.
- name: Install | Import the repository keys
  ansible.builtin.rpm_key:
    key: "{{ server_mysql_key if server_install_from == 'mysql_repository' else server_percona_key }}"
    state: present
  when: server_install_from in ['mysql_repository', 'percona_repository'] and __server_packages_found.missing_packages | length > 0

- name: Install | Install the packages
  ansible.builtin.include_tasks:
    file: packages.yml
    apply:
      environment:
        PERCONA_TELEMETRY_DISABLE: "1"
  vars:
    server_install: "{{ __server_wanted_packages }}"
