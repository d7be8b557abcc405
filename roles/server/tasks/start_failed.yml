---
# After a task has failed to start mysqld. Variable: __server_start_error, that task's message.
- name: Start | Read why mysqld has failed
  ansible.builtin.command:
    argv: "{{ __server_run_module + [__server_package ~ '.server.restart_loop', '--show'] }}"
  register: __server_failure
  changed_when: false
  failed_when: false
  check_mode: false

- name: Start | Report the failure
  ansible.builtin.fail:
    msg: >-
      {{ 'mysqld on ' ~ inventory_hostname ~ ' has failed: ' ~ __server_failure.stdout if __server_failure.stdout else __server_start_error }}
      Fix that, and run the playbook again. For more, see the error log and journalctl -u {{ __server_unit }}.
  any_errors_fatal: true
