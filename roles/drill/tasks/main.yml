---
- name: Validate the variables
  ansible.builtin.assert:
    that: __drill_unclear | length == 0
    fail_msg: "{{ __drill_unclear | join(' ') }}"
    quiet: true
  vars:
    __drill_unclear: "{{ query('lossless.mysql_ha.unclear', 'drill') }}"

- name: Check that the endpoint exists
  ansible.builtin.assert:
    that: __drill_endpoints | length > 0
    fail_msg: >-
      The drill has nothing to write through: {{ drill_app_host }} can reach no endpoint of the kind {{ __drill_kind }}.
      Nothing was changed. Choose another drill_endpoint, or name an address in drill_addresses.
    quiet: true

- name: Check that the observer can see who takes writes
  when: drill_observe | bool
  ansible.builtin.assert:
    that: (__drill_addresses + __drill_write_ports) | length > 0
    fail_msg: >-
      The drill must observe a layer-2 VIP or the write ports to prove that one host at most takes writes, and this
      cluster has neither. Nothing was changed. Set mysql_ha_write_port and run the playbook lossless.mysql_ha.site.
    quiet: true

- name: Create the directory for programs, logs and reports
  delegate_to: "{{ drill_app_host }}"
  become: true
  ansible.builtin.file:
    path: "{{ drill_directory }}"
    state: directory
    owner: root
    group: root
    mode: "0700"

- name: Install the drill programs
  delegate_to: "{{ drill_app_host }}"
  become: true
  ansible.builtin.copy:
    src: "{{ __drill_program }}"
    dest: "{{ drill_directory }}/{{ __drill_program }}"
    owner: root
    group: root
    mode: "0644"
  loop: "{{ __drill_programs }}"
  loop_control:
    loop_var: __drill_program
