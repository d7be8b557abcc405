---
# Entry point: determines the installed release and the available one. Installs nothing.
- name: Upgrade | Load the variables
  ansible.builtin.include_tasks: variables.yml

- name: Upgrade | Require a source for the new release
  ansible.builtin.assert:
    that: server_upgrade_tasks | length > 0 or lookup('lossless.mysql_ha.value', 'server_packages') | length > 0
    fail_msg: >-
      Cannot upgrade MySQL on {{ inventory_hostname }}: it does not come from a package repository
      (mysql_ha_install_from is present). Set mysql_ha_upgrade_tasks to a task file that installs the new release.
    quiet: true

- name: Upgrade | Read the host
  ansible.builtin.include_tasks: host.yml

- name: Upgrade | Detect the installed release
  ansible.builtin.include_tasks: installed.yml

- name: Upgrade | Switch to the repository of the new series
  when: __server_upgrade_series != '' and not server_upgrade_tasks and server_install_from is search('_repository$')
  block:
    # Otherwise the next run of site would switch it back, and install the old series on a new host.
    - name: Upgrade | Check that the inventory names the new series
      ansible.builtin.assert:
        that: __server_series == __server_upgrade_series
        fail_msg: >-
          server_mysql_series is {{ __server_series }} for {{ inventory_hostname }}. Set it to "{{ __server_upgrade_series }}" in
          the inventory, for the database and backup hosts, and run the playbook again. No server was changed.
        quiet: true

    - name: Upgrade | Configure the repository
      ansible.builtin.include_tasks: install_packages.yml

- name: Upgrade | Query the repositories on Debian and Ubuntu
  when: ansible_facts.os_family == 'Debian' and not server_upgrade_tasks
  block:
    # Otherwise a broken package database would be found only after other servers have been upgraded.
    - name: Upgrade | Check the package database
      ansible.builtin.command:
        argv: [apt-get, --quiet=2, --option=DPkg::Lock::Timeout=60, check]
      environment:
        LC_ALL: C
      register: __server_packages_checked
      changed_when: false
      failed_when: false
      check_mode: false

    - name: Upgrade | Refuse a broken package database
      ansible.builtin.assert:
        that: __server_packages_checked.rc == 0
        fail_msg: >-
          {{ inventory_hostname }} cannot install packages: {{ __server_packages_checked.stderr | trim }} Fix that
          first, then run the playbook again. No server was changed.
        quiet: true

    - name: Upgrade | Check that the vendor's repository has the packages
      ansible.builtin.include_tasks: apt_offer.yml
      when: server_install_from in __server_apt_repositories and not ansible_check_mode

    - name: Upgrade | Update the package index
      ansible.builtin.apt:
        update_cache: true
      changed_when: false

    - name: Upgrade | Read the installed and the candidate version
      ansible.builtin.command:
        argv: "{{ ['apt-cache', 'policy'] + lookup('lossless.mysql_ha.value', 'server_packages') }}"
      environment:
        LC_ALL: C
      register: __server_policy
      changed_when: false
      check_mode: false

- name: Upgrade | Query the repositories on the RHEL family
  ansible.builtin.command:
    argv: >-
      {{ ['dnf', '--quiet', '--refresh', '--disableplugin=versionlock', 'repoquery', '--upgrades', '--queryformat', 'Candidate: %{version}\n']
         + lookup('lossless.mysql_ha.value', 'server_packages') }}
  register: __server_upgrades
  changed_when: false
  check_mode: false
  when: ansible_facts.os_family == 'RedHat' and not server_upgrade_tasks

- name: Upgrade | Record whether an upgrade is due, and its release
  ansible.builtin.set_fact:
    server_upgrade_due: >-
      {{ __server_compatible.due if __server_compatible.due is defined
         else (server_upgrade_tasks | length > 0) or (__server_offered | trim | length > 0 if ansible_facts.os_family == 'RedHat'
         else __server_offered is search('(?m)^ +Installed: (.+)\n +Candidate: (?!\1$)')) }}
    server_upgrade_release: "{{ (__server_offered | regex_findall('Candidate: (?:[0-9]+:)?([0-9]+[.][0-9]+[.][0-9]+)') + [__server_version]) | first }}"
  vars:
    __server_offered: "{{ (__server_upgrades if ansible_facts.os_family == 'RedHat' else __server_policy).stdout | default('') }}"

- name: Upgrade | Refuse a release of another series than expected
  ansible.builtin.assert:
    that: server_upgrade_release.split('.')[:2] | join('.') == __server_expected_series
    fail_msg: >-
      Cannot upgrade {{ inventory_hostname }} from MySQL {{ __server_version }}: its repositories offer
      {{ server_upgrade_release }}, not a release of {{ __server_expected_series }}.
      {{ 'Add the repository of that series, or set mysql_ha_upgrade_tasks.' if __server_upgrade_series else
      'An upgrade to another series cannot be rolled back, so name it in mysql_ha_upgrade_series (docs/upgrade.md).' }}
    quiet: true
  # Check mode has not switched the repository.
  when: not server_upgrade_tasks and not (ansible_check_mode and __server_upgrade_series != '')
