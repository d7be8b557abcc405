---
# Ubuntu's packages include an AppArmor profile; Oracle's packages for Debian do not.
- name: Configure | Extend the AppArmor profile of mysqld
  ansible.builtin.copy:
    content: |
      # Written by the role lossless.mysql_ha.server.
      {{ __server_directory }}/initialize.sql r,
      {{ __server_tls_directory }}/ r,
      {{ __server_tls_directory }}/** r,
      {% if __server_datadir != '/var/lib/mysql' %}
      {{ __server_datadir }}/ r,
      {{ __server_datadir }}/** rwk,
      {% endif %}
      {% for directory in __server_log_directories %}
      {{ directory }}/ r,
      {{ directory }}/* rwk,
      {% endfor %}
      {% if __server_has_keyring %}
      {% for file in __server_keyring.files %}
      {{ file.path }} r,
      {% endfor %}
      {{ __server_keyring_file | dirname }}/ r,
      {{ __server_keyring_file }}* rwk,
      {% endif %}
    dest: /etc/apparmor.d/local/usr.sbin.mysqld
    owner: root
    group: root
    mode: "0644"
  register: __server_apparmor
  when: __server_host.paths[__server_apparmor_profile].exists and ansible_facts.apparmor.status | default('disabled') == 'enabled'

# Not a handler: mysqld is started by the tasks that follow.
- name: Configure | Reload the AppArmor profile # noqa: no-handler
  ansible.builtin.command:
    argv:
      - apparmor_parser
      - --replace
      - "{{ __server_apparmor_profile }}"
  changed_when: true
  when: __server_apparmor is changed

- name: Configure | List the local SELinux file contexts
  ansible.builtin.command:
    argv: [semanage, fcontext, --list, --locallist, --noheading]
  register: __server_selinux_directories
  changed_when: false
  check_mode: false
  when: ansible_facts.selinux.status | default('disabled') == 'enabled' and __server_datadir != '/var/lib/mysql'

- name: Configure | Add the SELinux file context of the data directory
  ansible.builtin.command:
    argv: [semanage, fcontext, --add, --equal, /var/lib/mysql, "{{ __server_datadir }}"]
  changed_when: true
  when:
    - ansible_facts.selinux.status | default('disabled') == 'enabled' and __server_datadir != '/var/lib/mysql'
    - __server_datadir not in __server_selinux_directories.stdout.split()
  register: __server_selinux_directory

- name: Configure | Relabel the data directory # noqa: no-handler - before mysqld starts
  ansible.builtin.command:
    argv: [restorecon, -i, -R, "{{ __server_datadir }}"]
  changed_when: true
  when: __server_selinux_directory is changed

# The policy has a context for the default directory.
- name: Configure | Relabel the keyring directory
  ansible.builtin.command:
    argv: [restorecon, -v, -R, "{{ __server_keyring_file | dirname }}"]
  register: __server_selinux_keyring
  changed_when: __server_selinux_keyring.stdout != ''
  when: ansible_facts.selinux.status | default('disabled') == 'enabled' and __server_has_keyring

- name: Configure | List the SELinux ports
  ansible.builtin.command:
    argv:
      - semanage
      - port
      - --list
      - --noheading
  register: __server_selinux_ports
  changed_when: false
  check_mode: false
  when: ansible_facts.selinux.status | default('disabled') == 'enabled'

- name: Configure | Allow the MySQL ports in SELinux
  ansible.builtin.command:
    argv:
      - semanage
      - port
      # A port that has a type of its own cannot be added.
      - "{{ '--modify' if __server_selinux_ports.stdout is search('(?m) tcp (.* )?' ~ __server_port ~ '(,|$)') else '--add' }}"
      - --type
      - mysqld_port_t
      - --proto
      - tcp
      - "{{ __server_port }}"
  changed_when: true
  loop: "{{ __server_mysql_ports | map('int') | difference(__server_allowed_ports) | sort }}"
  loop_control:
    loop_var: __server_port
  vars:
    # "mysqld_port_t   tcp   1186, 3306, 63132-63164"
    __server_allowed_ports: >-
      {%- set found = [] -%}
      {%- for line in __server_selinux_ports.stdout_lines | default([]) if line is match('mysqld_port_t +tcp ') -%}
      {%- for ports in line.split('tcp')[1].split(',') -%}
      {%- set ends = ports.split('-') | map('int') | list -%}
      {%- set _ = found.extend(range(ends | first, (ends | last) + 1)) -%}
      {%- endfor -%}
      {%- endfor -%}
      {{ found }}
  when: ansible_facts.selinux.status | default('disabled') == 'enabled'
