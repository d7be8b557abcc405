---
# Sets drill_managers: what manager_client.py `inspect` returned on each host that has a manager.
- name: Find the hosts that have a manager
  delegate_to: "{{ __drill_host }}"
  become: false
  ansible.builtin.stat:
    path: "{{ __drill_manager_config }}"
    get_checksum: false
    get_mime: false
    get_attributes: false
  loop: "{{ query('lossless.mysql_ha.hosts', 'manager', 'control', optional=true, stand_in=false, skippable=true) }}"
  loop_control:
    loop_var: __drill_host
  register: __drill_manager_configs

- name: Create the directory of the manager client
  delegate_to: "{{ __drill_host }}"
  become: true
  ansible.builtin.file:
    path: "{{ drill_directory }}"
    state: directory
    owner: root
    group: root
    mode: "0700"
  loop: "{{ __drill_manager_hosts }}"
  loop_control:
    loop_var: __drill_host

- name: Install the manager client
  delegate_to: "{{ __drill_host }}"
  become: true
  ansible.builtin.copy:
    src: manager_client.py
    dest: "{{ drill_directory }}/manager_client.py"
    owner: root
    group: root
    mode: "0644"
  loop: "{{ __drill_manager_hosts }}"
  loop_control:
    loop_var: __drill_host

- name: Check that the managers see a healthy cluster
  ansible.builtin.include_tasks: ask_managers.yml
  vars:
    drill_manager_step: inspect
    drill_manager_request: {primary_uuid: "{{ drill_primary_uuid }}", healthy: true}
    drill_manager_baselines: >-
      {% set found = [] -%}
      {% for host in __drill_manager_hosts %}{% set _ = found.append({'host': host}) %}{% endfor -%}
      {{ found }}

- name: Record the managers
  ansible.builtin.set_fact:
    drill_managers: "{{ drill_manager_answers }}"
