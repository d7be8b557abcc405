---
- name: Install | Install the packages
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: programs
  vars:
    server_packages: "{{ lookup('lossless.mysql_ha.value', 'router_packages') }}"

- name: Install | Upgrade to the latest release with apt # noqa: package-latest - requested by router_upgrade
  ansible.builtin.apt:
    name: "{{ lookup('lossless.mysql_ha.value', 'router_packages') }}"
    state: latest
    update_cache: true
  when: router_upgrade | bool and ansible_facts.os_family == 'Debian'

# Ansible's module does not work on RHEL 8.
- name: Install | Upgrade to the latest release with dnf
  ansible.builtin.command:
    argv: "{{ ['dnf', '--assumeyes', '--refresh', 'upgrade'] + lookup('lossless.mysql_ha.value', 'router_packages') }}"
  environment:
    LC_ALL: C
  register: __router_upgraded
  changed_when: "'Nothing to do' not in __router_upgraded.stdout"
  when: router_upgrade | bool and ansible_facts.os_family == 'RedHat'

- name: Install | Create the group of the service
  ansible.builtin.group:
    name: "{{ __router_user }}"
    system: true

- name: Install | Create the Router user
  ansible.builtin.user:
    name: "{{ __router_user }}"
    group: "{{ __router_user }}"
    system: true
    create_home: false

- name: Install | Create the directory of the instances
  ansible.builtin.file:
    path: "{{ __router_home }}"
    state: directory
    owner: root
    group: root
    mode: "0755"

- name: Install | Allow Router's directories in AppArmor
  ansible.builtin.include_tasks: apparmor.yml
  when: ansible_facts.apparmor.status | default('disabled') == 'enabled'

- name: Install | Install the library of the health check
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: library
    public: true

- name: Install | Install the unit and the health check
  ansible.builtin.template:
    src: "{{ item.src }}"
    dest: "{{ item.dest }}"
    owner: root
    group: root
    mode: "{{ item.mode }}"
  loop:
    - {src: router@.service.j2, dest: "/etc/systemd/system/{{ __router_unit }}@.service", mode: "0644"}
    - {src: check.j2, dest: "{{ __router_check }}", mode: "0755"}
  register: __router_files

- name: Install | Issue a certificate that applications can verify
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: certificate
  vars:
    __server_certificate_use: router
    server_certificate_directory: "{{ __router_tls }}"
    # Router offers this key to clients that log in with caching_sha2_password and without TLS.
    server_certificate_rsa: true
    # Router cannot load a renewed certificate without closing its connections.
    __server_tls_days: "{{ lookup('lossless.mysql_ha.value', 'server_tls_ca_days') }}"
    server_certificate_group: "{{ __router_user }}"
  when: not (ansible_check_mode and __router_files is changed)
