---
# Off-site copies. A download must finish before the ownership transfer service (custody) initializes a repository in
# the empty directory.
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

- name: Off-site | Restrict the rclone configuration to the off-site user
  ansible.builtin.file:
    path: "{{ backup_offsite_config }}"
    state: file
    owner: "{{ __backup_copier }}"
    group: root
    mode: "0600"
  when: not ansible_check_mode

- name: Off-site | Write the configuration
  ansible.builtin.template:
    src: offsite.json.j2
    dest: "{{ __backup_configuration }}/offsite.json"
    owner: "{{ __backup_copier }}"
    group: root
    mode: "0600"
  when: not ansible_check_mode

- name: Off-site | Check that the remote is reachable and holds no other cluster's backups
  ansible.builtin.command:
    argv:
      - runuser
      - --user={{ __backup_copier }}
      - --
      - env
      - PYTHONDONTWRITEBYTECODE=1
      - PYTHONPATH={{ __backup_library }}
      - "{{ backup_python }}"
      - -m
      - "{{ __backup_package }}.offsite.copy"
      - --check
      - --config={{ __backup_configuration }}/offsite.json
  changed_when: false
  when: not ansible_check_mode

- name: Off-site | Download the repository
  ansible.builtin.include_tasks: offsite_download.yml
  when: backup_offsite_bring_back != '' and not ansible_check_mode
