---
- name: Install | Install the packages of the services
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: packages
  vars:
    server_install: "{{ lookup('lossless.mysql_ha.value', 'backup_packages') }}"

- name: Install | Install the backup programs
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: programs
  vars:
    server_install_from: "{{ backup_install_from }}"
    server_packages: "{{ __backup_needed }}"
  when: __backup_needed | length > 0

- name: Install | Make mysqldump use a consistent snapshot by default
  ansible.builtin.include_tasks: client_options.yml

- name: Install | Look for the CA certificate
  ansible.builtin.stat:
    path: "{{ backup_ca_cert }}"
    get_checksum: false
  register: __backup_ca

- name: Install | Install the CA certificate
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: ca_client
  # Before a restore there may be no database host to get it from.
  when: not __backup_ca.stat.exists and not __backup_without_cluster | default(false)

- name: Install | Install the library of the services
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: library

- name: Install | Look for the AppArmor profile of mysqld
  ansible.builtin.stat:
    path: /etc/apparmor.d/usr.sbin.mysqld
    get_checksum: false
  register: __backup_apparmor_profile

- name: Install | Extend the AppArmor profile of mysqld
  ansible.builtin.copy:
    content: |
      # Written by the role lossless.mysql_ha.backup: mysqld on this host receives clones and runs restored copies.
      {{ backup_directory }}/full/** rwk,
      {{ backup_verification_into | dirname }}/** rwk,
      /tmp/mysql-backup-*/** rwk,
    dest: /etc/apparmor.d/local/usr.sbin.mysqld
    owner: root
    group: root
    mode: "0644"
  register: __backup_apparmor
  when: __backup_apparmor_profile.stat.exists and ansible_facts.apparmor.status | default('disabled') == 'enabled'

- name: Install | Reload the AppArmor profile # noqa: no-handler - before a backup is taken
  ansible.builtin.command:
    argv: [apparmor_parser, --replace, /etc/apparmor.d/usr.sbin.mysqld]
  changed_when: true
  when: __backup_apparmor is changed
