---
- name: Off-site | Look for rclone
  ansible.builtin.command:
    argv: [rclone, version]
  register: __backup_rclone
  changed_when: false
  check_mode: false
  failed_when: false

- name: Off-site | Update the package index
  ansible.builtin.apt:
    update_cache: true
  when: __backup_rclone.rc != 0 and ansible_facts.os_family == 'Debian'

- name: Off-site | Install rclone
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: packages
  vars:
    server_install: [rclone]
  when: __backup_rclone.rc != 0

- name: Off-site | Create the off-site group
  ansible.builtin.group:
    name: "{{ __backup_copier }}"
    system: true
  register: __backup_copier_group

- name: Off-site | Create the off-site user, who reads the repository and holds the remote's credentials
  ansible.builtin.user:
    name: "{{ __backup_copier }}"
    comment: Copies backups of MySQL servers off-site
    group: "{{ __backup_copier }}"
    groups: ["{{ __backup_reader }}"]
    append: true
    system: true
    shell: /usr/sbin/nologin
    home: "{{ backup_directory }}"
    create_home: false
  when: not (ansible_check_mode and __backup_copier_group is changed)
