---
- name: Remove | List the installed timers
  ansible.builtin.find:
    paths: /etc/systemd/system
    patterns: "{{ __consistency_unit }}@*.timer"
  register: __consistency_found

# Keep the runs of other clusters: a host that does not check this cluster may check another one.
- name: Remove | Disable the timers of removed runs
  ansible.builtin.systemd_service:
    name: "{{ __consistency_item }}"
    state: stopped
    enabled: false
  loop: "{{ __consistency_found.files | map(attribute='path') | map('basename') | difference(__consistency_kept) }}"
  loop_control:
    loop_var: __consistency_item
  vars:
    __consistency_kept: >-
      {{ (__consistency_calendars | list + __consistency_others | list)
         | map('regex_replace', '^(.*)$', __consistency_unit ~ '@\1.timer') | list }}
  register: __consistency_stopped

# Must come before deleting the configurations, which hold the metrics paths.
- name: Remove | Delete the metrics of removed runs
  ansible.builtin.include_tasks: metrics.yml
  vars:
    __consistency_stale: "{{ __consistency_left | dict2items | rejectattr('key', 'in', __consistency_calendars) }}"

- name: Remove | Delete the files of removed runs
  ansible.builtin.file:
    path: "{{ __consistency_item }}"
    state: absent
  loop: "{{ __consistency_timers + __consistency_configurations }}"
  loop_control:
    loop_var: __consistency_item
  vars:
    __consistency_gone: "{{ __consistency_stopped.results | map(attribute='__consistency_item') | list }}"
    __consistency_timers: "{{ __consistency_gone | map('regex_replace', '^', '/etc/systemd/system/') | list }}"
    __consistency_configurations: >-
      {{ __consistency_installed | list | difference(__consistency_calendars | list + __consistency_others | list)
         | map('regex_replace', '^(.*)$', __consistency_directory ~ '/\1.json') | list }}
