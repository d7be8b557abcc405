---
- name: Configure | Create the systemd drop-in directory
  ansible.builtin.file:
    path: "/etc/systemd/system/{{ __server_unit }}.service.d"
    state: directory
    owner: root
    group: root
    mode: "0755"

- name: Configure | Install the systemd drop-in
  ansible.builtin.template:
    src: lossless.conf.j2
    dest: "/etc/systemd/system/{{ __server_unit }}.service.d/lossless.conf"
    owner: root
    group: root
    mode: "0644"
  register: __server_unit_file

# Must come before the option file: a server restarted in between would run without its binlog.
- name: Configure | Reload systemd
  ansible.builtin.systemd_service:
    daemon_reload: true
  when: __server_unit_file is changed  # noqa: no-handler - has to be before the option file

- name: Configure | Include the option file directory
  ansible.builtin.lineinfile:
    path: "{{ __server_include_file }}"
    regexp: "^!includedir +{{ __server_include_directory | regex_escape }}/? *$"
    line: "!includedir {{ __server_include_directory }}"
    insertafter: EOF
    create: true
    owner: root
    group: root
    mode: "0644"
  when: __server_include_file != ''

- name: Configure | Write the collection's option file, which is read last
  ansible.builtin.template:
    src: lossless.cnf.j2
    dest: "{{ __server_config }}"
    owner: root
    group: root
    mode: "0644"

- name: Configure | Configure AppArmor and SELinux
  ansible.builtin.include_tasks: security_modules.yml
