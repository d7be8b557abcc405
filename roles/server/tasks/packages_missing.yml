---
# A new host may have no package index yet.
- name: Packages | Update the package index
  ansible.builtin.apt:
    update_cache: true
    update_cache_retries: 2
  changed_when: false
  # A repository that is down may be one that these packages do not need.
  failed_when: false
  when: ansible_facts.os_family == 'Debian' and not ansible_check_mode

# On RHEL 8 the dnf library exists only for a Python that is too old for Ansible, so the package modules do not work.
- name: Packages | Install with the package module
  ansible.builtin.package:
    name: "{{ server_install }}"
    state: present
  register: __server_package_result
  failed_when:
    - __server_package_result is failed
    - not (ansible_check_mode and __server_package_result.msg | default('') is search(__server_apt_unprepared))
  when: not __server_without_module
  vars: &family
    __server_without_module: >-
      {{ ansible_facts.os_family == 'RedHat' and ansible_facts.distribution_major_version is version('9', '<') }}

- name: Packages | Install with the dnf command
  ansible.builtin.command:
    argv: "{{ ['dnf', '--assumeyes', 'install'] + server_install }}"
  changed_when: true
  when: __server_without_module
  vars: *family
