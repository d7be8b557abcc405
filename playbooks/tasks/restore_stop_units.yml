---
# Stops the systemd services restore_units. Exit status 5 means that one is not installed, as on a new host.
- name: Stop the services # noqa: command-instead-of-module - the module fails for such a unit, and takes only one
  ansible.builtin.command:
    argv: "{{ ['systemctl', 'stop'] + restore_units }}"
  register: restore_stopped
  changed_when: true
  failed_when: restore_stopped.rc not in [0, 5]
  when: restore_units | length > 0
