---
- name: Install | Install what is needed to manage repositories
  ansible.builtin.include_tasks: packages.yml
  vars:
    server_install: [ca-certificates, python3-debian]
  when: server_install_from in ['mysql_repository', 'percona_repository']

- name: Install | Add the vendor's repositories
  ansible.builtin.include_tasks: apt_repository.yml
  loop: "{{ __server_apt_repositories[server_install_from] | default([]) }}"
  loop_control:
    loop_var: __server_repository
    label: "{{ __server_repository.name }}"
  when: __server_can_add_repository

- name: Install | Look for missing packages
  lossless.mysql_ha.mysql_host_info:
    packages: "{{ __server_wanted_packages }}"
  register: __server_packages_found

# The package server is contacted only if a package is missing.
- name: Install | Check that the vendor's repository has the packages
  ansible.builtin.include_tasks: apt_offer.yml
  when: server_install_from in __server_apt_repositories and __server_packages_found.missing_packages | length > 0 and not ansible_check_mode

- name: Install | Install the packages
  ansible.builtin.apt:
    name: "{{ __server_packages_found.missing_packages }}"
    state: present
    install_recommends: false
    # With a vendor's repository, apt_offer.yml has updated the index, and tolerates a server that is down.
    update_cache: "{{ server_install_from not in __server_apt_repositories }}"
    # The package would start the server with its own configuration.
    policy_rc_d: 101
    # On a host that is not a database host, never remove a package to resolve a conflict.
    fail_on_autoremove: "{{ __server_is_guest | default(false) }}"
  environment:
    PERCONA_TELEMETRY_DISABLE: "1"
  register: __server_apt
  changed_when: true
  failed_when:
    - __server_apt is failed
    - not (ansible_check_mode and __server_apt.msg | default('') is search(__server_apt_unprepared))
  when: __server_packages_found.missing_packages | length > 0
