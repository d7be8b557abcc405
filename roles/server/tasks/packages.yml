---
# Entry point: installs packages, for all roles. Variable: server_install.
- name: Packages | Look for missing Debian packages
  ansible.builtin.command:
    argv: "{{ ['dpkg-query', '--show', '--showformat', '${db:Status-Status} '] + server_install }}"
    expand_argument_vars: false
  register: __server_dpkg
  changed_when: false
  failed_when: false
  check_mode: false
  when: ansible_facts.os_family == 'Debian'

# A new host may have no package index yet. The mirror is contacted only if something is missing.
- name: Packages | Update the package index
  ansible.builtin.apt:
    update_cache: true
  changed_when: false
  when: ansible_facts.os_family == 'Debian' and (__server_dpkg.rc != 0 or __server_dpkg.stdout.split() | difference(['installed']) | length > 0)

# On RHEL 8 the dnf library exists only for a Python that is too old for Ansible, so the package modules do not work.
- name: Packages | Install with the package module
  ansible.builtin.package:
    name: "{{ server_install }}"
    state: present
  register: __server_package_result
  # Check mode does not update the package index, which may be empty on a new host.
  failed_when: __server_package_result is failed and not (ansible_check_mode and 'No package matching' in __server_package_result.msg)
  when: not __server_without_module
  vars: &family
    __server_without_module: >-
      {{ ansible_facts.os_family == 'RedHat' and ansible_facts.distribution_major_version is version('9', '<') }}

- name: Packages | Look for missing RPM packages # noqa: command-instead-of-module - see above
  ansible.builtin.command:
    argv: "{{ ['rpm', '--query', '--whatprovides'] + server_install }}"
  register: __server_installed
  changed_when: false
  failed_when: false
  check_mode: false
  when: __server_without_module
  vars: *family

- name: Packages | Install with the dnf command
  ansible.builtin.command:
    argv: "{{ ['dnf', '--assumeyes', 'install'] + server_install }}"
  changed_when: true
  when: __server_without_module and __server_installed.rc != 0
  vars: *family
