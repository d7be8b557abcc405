---
- name: Remove | List the installed timers
  ansible.builtin.find:
    paths: "{{ __backup_units }}"
    patterns: "lossless-mysql-ha-full@*.timer"
  register: __backup_found

- name: Remove | Disable the timers of removed schedules
  ansible.builtin.systemd_service:
    name: "lossless-mysql-ha-full@{{ __backup_item }}.timer"
    state: stopped
    enabled: false
  loop: "{{ __backup_found.files | map(attribute='path') | map('regex_replace', '^.*@(.*)[.]timer$', '\\1')
         | difference(__backup_calendars | list) }}"
  loop_control:
    loop_var: __backup_item
  register: __backup_stopped

# Otherwise their last failure would be reported forever.
- name: Remove | Reset the failed state of their services # noqa: command-instead-of-module - no module does this
  ansible.builtin.command:
    argv: [systemctl, reset-failed, "lossless-mysql-ha-full@{{ __backup_item }}.service"]
  loop: "{{ __backup_stopped.results | map(attribute='__backup_item') | list }}"
  loop_control:
    loop_var: __backup_item
  changed_when: false
  failed_when: false

# Their backups are kept.
- name: Remove | Delete the files of removed schedules
  ansible.builtin.file:
    path: "{{ __backup_item[1] | replace('NAME', __backup_item[0]) }}"
    state: absent
  loop: "{{ __backup_stopped.results | map(attribute='__backup_item') | product(__backup_paths) }}"
  loop_control:
    loop_var: __backup_item
  vars:
    __backup_paths:
      - "{{ __backup_units }}/lossless-mysql-ha-full@NAME.timer"
      - "{{ __backup_configuration }}/full-NAME.json"
      - "{{ backup_directory }}/full/schedule-NAME.jsonl"
