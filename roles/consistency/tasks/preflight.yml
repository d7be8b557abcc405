---
- name: Preflight | Gather the operating system family
  ansible.builtin.setup:
    gather_subset: [min]
  when: ansible_facts.os_family is not defined

- name: Preflight | Load the variables of the operating system family
  ansible.builtin.include_vars: "{{ ansible_facts.os_family | basename | lower }}.yml"

- name: Preflight | Install the packages
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: packages
  vars:
    server_install: "{{ lookup('lossless.mysql_ha.value', 'consistency_packages') }}"

- name: Preflight | Validate the calendar expressions
  ansible.builtin.command:
    argv: [systemd-analyze, calendar, "{{ __consistency_item }}"]
  loop: "{{ __consistency_calendars.values() | unique }}"
  loop_control:
    loop_var: __consistency_item
  changed_when: false
  check_mode: false

- name: Preflight | Create the group of the service
  ansible.builtin.group:
    name: "{{ __consistency_user }}"
    system: true

- name: Preflight | Create the unprivileged service user
  ansible.builtin.user:
    name: "{{ __consistency_user }}"
    group: "{{ __consistency_user }}"
    comment: Comparison of MySQL servers
    system: true
    shell: /usr/sbin/nologin
    home: "{{ __consistency_state }}"
    create_home: false
