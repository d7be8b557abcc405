---
- name: Install | Look for an existing HAProxy
  ansible.builtin.stat:
    path: "{{ haproxy_program }}"
    get_checksum: false
  register: __haproxy_program_before

- name: Install | Look for an existing haproxy.service
  ansible.builtin.systemd_service:
    name: haproxy.service
  register: __haproxy_stock_unit
  when: ansible_facts.os_family == 'Debian'

- name: Install | Look for missing packages
  lossless.mysql_ha.mysql_host_info:
    packages: "{{ lookup('lossless.mysql_ha.value', 'haproxy_packages') }}"
  register: __haproxy_host
  when: ansible_facts.os_family == 'Debian'

- name: Install | Install the packages with apt
  ansible.builtin.apt:
    name: "{{ __haproxy_host.missing_packages }}"
    state: present
    install_recommends: false
    update_cache: true
    # Do not start the package's own service, and remove nothing from the application's host.
    policy_rc_d: 101
    fail_on_autoremove: true
  register: __haproxy_installed
  changed_when: true
  # Check mode installs no python3-apt and does not update the package index, which a new host may both lack.
  failed_when:
    - __haproxy_installed is failed
    - not (ansible_check_mode and __haproxy_installed.msg | default('') is search('No package matching|python3-apt'))
  when: ansible_facts.os_family == 'Debian' and __haproxy_host.missing_packages | length > 0

# Debian enables it on installation. A service that was there before belongs to the host's owner.
- name: Install | Disable the haproxy.service that came with the package
  ansible.builtin.systemd_service:
    name: haproxy.service
    enabled: false
  when:
    - __haproxy_installed is changed and not ansible_check_mode
    - __haproxy_stock_unit.status.LoadState == 'not-found'
    - "'haproxy' in lookup('lossless.mysql_ha.value', 'haproxy_packages')"

- name: Install | Install the packages with dnf
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: packages
  vars:
    server_install: "{{ lookup('lossless.mysql_ha.value', 'haproxy_packages') }}"
  when: ansible_facts.os_family == 'RedHat' and lookup('lossless.mysql_ha.value', 'haproxy_packages') | length > 0

- name: Install | Read the SELinux boolean for HAProxy's ports
  ansible.builtin.command:
    argv: [getsebool, haproxy_connect_any]
  register: __haproxy_selinux
  changed_when: false
  check_mode: false
  when: ansible_facts.selinux.status | default('disabled') == 'enabled'

# The policy allows neither the MySQL ports nor the reader port, and this boolean is its only switch for them.
- name: Install | Let SELinux allow these ports
  ansible.builtin.command:
    argv: [setsebool, -P, haproxy_connect_any, "on"]
  changed_when: true
  when: ansible_facts.selinux.status | default('disabled') == 'enabled' and __haproxy_selinux.stdout is search('off$')

- name: Install | Create the directories
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    owner: root
    group: root
    mode: "0755"
  loop:
    - "{{ __haproxy_config_directory }}"
    - "{{ __haproxy_run_directory }}"
    - "{{ __haproxy_control_script | dirname }}"

- name: Install | Copy the control program
  ansible.builtin.copy:
    src: control.py
    dest: "{{ __haproxy_control_script }}"
    owner: root
    group: root
    mode: "0644"

# A changed unit takes effect at the next start: a restart would end every connection.
- name: Install | Write the command and the unit
  ansible.builtin.template:
    src: "{{ item.src }}"
    dest: "{{ item.dest }}"
    owner: root
    group: root
    mode: "{{ item.mode }}"
  loop:
    - {src: command.j2, dest: "{{ __haproxy_control }}", mode: "0755"}
    - {src: haproxy@.service.j2, dest: /etc/systemd/system/lossless-mysql-ha-haproxy@.service, mode: "0644"}
  loop_control:
    label: "{{ item.dest }}"
  register: __haproxy_files
