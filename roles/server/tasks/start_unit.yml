---
# Starts mysqld, and says why if that fails. Variables: __server_start_state, __server_start_at_boot.
- name: Start | Check the settings before stopping mysqld
  ansible.builtin.import_tasks: check_settings.yml
  when: __server_start_state | default('started') != 'started'

# With rescue or ignore_errors, the other hosts would continue a rolling restart when this one becomes unreachable.
- name: Start | Start or restart mysqld
  ansible.builtin.systemd_service:
    name: "{{ __server_unit }}"
    state: "{{ __server_start_state | default('started') }}"
    enabled: "{{ __server_start_at_boot | default(omit) }}"
  register: __server_started
  failed_when: false

- name: Start | Wait for a start that was under way # noqa: command-instead-of-module - the module takes it for done
  ansible.builtin.command:
    argv: [systemctl, start, "{{ __server_unit }}"]
  register: __server_awaited
  changed_when: false
  failed_when: false
  when: __server_started.status.ActiveState | default('') in ['activating', 'deactivating']

- name: Start | Report why mysqld does not start
  ansible.builtin.import_tasks: start_failed.yml
  vars:
    __server_start_error: "{{ __server_awaited.stderr | default(__server_started.msg | default('')) }}"
  # A module that raises an exception leaves neither msg nor status.
  when: __server_started.msg is defined or __server_started.status is not defined or __server_awaited.rc | default(0) != 0
