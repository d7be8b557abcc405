---
- name: Users | Create a group for each user
  ansible.builtin.group:
    name: "{{ __backup_item }}"
    system: true
  loop: ["{{ __backup_user }}", "{{ __backup_reader }}", "{{ __backup_remover }}"]
  loop_control:
    loop_var: __backup_item

- name: Users | Create the writer, reader and retention users, all in the reader's group
  ansible.builtin.user:
    name: "{{ __backup_item.key }}"
    comment: "{{ __backup_item.value }}"
    group: "{{ __backup_item.key }}"
    groups: "{{ [__backup_reader] | difference([__backup_item.key]) }}"
    append: true
    system: true
    shell: /usr/sbin/nologin
    home: "{{ backup_directory }}"
    create_home: false
  loop: "{{ __backup_users | dict2items }}"
  loop_control:
    loop_var: __backup_item
    label: "{{ __backup_item.key }}"
  register: __backup_users_made
  vars:
    __backup_users: >-
      {{ {__backup_user: 'Backups of MySQL servers', __backup_reader: 'Reads backups of MySQL servers',
          __backup_remover: 'Removes backups of MySQL servers'} }}

- name: Users | Create the configuration directories
  ansible.builtin.file:
    path: "{{ __backup_item }}"
    state: directory
    owner: root
    group: root
    mode: "0755"
  loop: ["{{ __backup_configuration | dirname }}", "{{ __backup_configuration }}"]
  loop_control:
    loop_var: __backup_item

# The ownership transfer service (custody) creates its contents.
- name: Users | Create the repository directory, accessible only to these users
  ansible.builtin.file:
    path: "{{ backup_directory }}"
    state: directory
    owner: "{{ __backup_remover }}"
    group: "{{ __backup_reader }}"
    mode: "0750"
  when: not (ansible_check_mode and __backup_users_made is changed)
