---
# Starts mysqld, and says why if that fails. Variables: __server_start_state, __server_start_at_boot.
- name: Start | Start the unit
  block:
    - name: Start | Start or restart mysqld
      ansible.builtin.systemd_service:
        name: "{{ __server_unit }}"
        state: "{{ __server_start_state | default('started') }}"
        enabled: "{{ __server_start_at_boot | default(omit) }}"
      register: __server_started

    - name: Start | Wait for a start that was under way # noqa: command-instead-of-module - the module takes it for done
      ansible.builtin.command:
        argv: [systemctl, start, "{{ __server_unit }}"]
      changed_when: false
      when: __server_started.status.ActiveState | default('') in ['activating', 'deactivating']
  rescue:
    - name: Start | Report why mysqld does not start
      ansible.builtin.import_tasks: start_failed.yml
