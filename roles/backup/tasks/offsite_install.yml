---
- name: Off-site | Look for rclone
  ansible.builtin.command:
    argv: [rclone, version]
  register: __backup_rclone
  changed_when: false
  check_mode: false
  failed_when: false

- name: Off-site | Install rclone
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: packages
  vars:
    server_install: [rclone]
  when: __backup_rclone.rc != 0

- name: Off-site | Read the version of the new rclone
  ansible.builtin.command:
    argv: [rclone, version]
  register: __backup_rclone_installed
  changed_when: false
  when: __backup_rclone.rc != 0

- name: Off-site | Refuse an rclone that cannot verify its uploads
  ansible.builtin.fail:
    msg: >-
      {{ inventory_hostname }} has rclone {{ __backup_rclone_version }}, but off-site backups need
      {{ __backup_oldest_rclone }} or later. Install a current release (https://rclone.org/downloads/), and run the
      playbook again.
  when: __backup_rclone_version != '' and __backup_rclone_version is version(__backup_oldest_rclone, '<')
  vars:
    __backup_rclone_version: >-
      {{ (__backup_rclone.stdout ~ __backup_rclone_installed.stdout | default(''))
         | regex_findall('rclone v?([0-9]+(?:[.][0-9]+)+)') | first | default('') | string }}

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
