---
- name: Options | Create the option file directory
  ansible.builtin.file:
    path: "{{ __backup_client_options | dirname }}"
    state: directory
    owner: root
    group: root
    mode: "0755"

# The packages of repo.mysql.com read /etc/my.cnf only.
- name: Options | Include the directory from /etc/my.cnf
  ansible.builtin.lineinfile:
    path: /etc/my.cnf
    regexp: "^!includedir +/etc/my.cnf.d/? *$"
    line: "!includedir /etc/my.cnf.d"
    insertafter: EOF
    create: true
    owner: root
    group: root
    mode: "0644"
  when: ansible_facts.os_family == 'RedHat'

- name: Options | Write the mysqldump options
  ansible.builtin.copy:
    content: |
      # Written by the role lossless.mysql_ha.backup: makes a manual dump a consistent snapshot that locks no tables.
      [mysqldump]
      single-transaction
    dest: "{{ __backup_client_options }}"
    owner: root
    group: root
    mode: "0644"
