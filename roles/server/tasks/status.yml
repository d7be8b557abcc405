---
- name: Status | Query the server
  ansible.builtin.command:
    argv: "{{ __server_status_command + ['--config', __server_config] }}"
  register: __server_status_answer
  changed_when: false
  check_mode: false

- name: Status | Record the status
  ansible.builtin.set_fact:
    __server_status: "{{ __server_status_answer.stdout | from_json }}"

- name: Status | Check that the server responds
  ansible.builtin.assert:
    that: __server_status.answers
    fail_msg: >-
      {{ inventory_hostname }}: {{ __server_status.msg | default('') }}. This role logs in as root through
      {{ server_socket }}. If root has a password there: ALTER USER root@localhost IDENTIFIED WITH auth_socket (with
      plugin_load_add=auth_socket.so). {{ __server_status.next_step | default('') }}
    quiet: true
