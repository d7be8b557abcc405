---
- name: Library | Install tar, which minimal installations of the RHEL family lack
  ansible.builtin.include_tasks: packages.yml
  vars:
    server_install: [gzip, tar]
  when: ansible_facts.os_family | default('') == 'RedHat'

- name: Library | Create the directory
  ansible.builtin.file:
    path: /usr/lib/lossless-mysql-ha
    state: directory
    owner: root
    group: root
    mode: "0755"
  register: __server_library_directory

- name: Library | Install the files
  ansible.builtin.unarchive:
    src: "{{ lookup('lossless.mysql_ha.library_archive') }}"
    dest: /usr/lib/lossless-mysql-ha
    owner: root
    group: root
  when: not (ansible_check_mode and __server_library_directory is changed)
