---
# Installs the release that upgrade_look.yml found. The packages stop a running server through its unit, and start it again.
- name: Upgrade | Upgrade the packages on Debian and Ubuntu
  ansible.builtin.apt:
    name: "{{ __server_upgraded_packages }}"
    state: latest
    only_upgrade: true
    install_recommends: false
    policy_rc_d: "{{ 101 if __server_is_guest | default(false) else omit }}"
    # Check mode has not released them.
    allow_change_held_packages: "{{ ansible_check_mode }}"
  when: ansible_facts.os_family == 'Debian' and not server_upgrade_tasks

# Ansible's module is not used; see packages_missing.yml. dnf skips packages that are up to date.
- name: Upgrade | Upgrade the packages on the RHEL family
  ansible.builtin.command:
    argv: "{{ ['dnf', '--assumeyes', 'upgrade'] + __server_upgraded_packages }}"
  changed_when: true
  when: ansible_facts.os_family == 'RedHat' and not server_upgrade_tasks

- name: Upgrade | Run the custom upgrade tasks
  ansible.builtin.include_tasks: "{{ server_upgrade_tasks }}"
  when: server_upgrade_tasks | length > 0

- name: Upgrade | Read the host again
  ansible.builtin.include_tasks: host.yml

- name: Upgrade | Detect the newly installed release
  ansible.builtin.include_tasks: installed.yml

- name: Upgrade | Check that the expected series was installed
  ansible.builtin.assert:
    that: __server_version.split('.')[:2] | join('.') == __server_expected_series
    fail_msg: >-
      {{ inventory_hostname }} now has MySQL {{ __server_version }} installed, not {{ __server_expected_series }}. Correct
      mysql_ha_upgrade_tasks or mysql_ha_upgrade_series, and run the playbook again. Do not restart mysqld before that.
    quiet: true
  when: __server_upgrade_series != '' and not ansible_check_mode
