---
# Include the parent directory: on the CA host it may have been created with the CA's restrictive mode.
- name: Service | Create the configuration directories
  ansible.builtin.file:
    path: "{{ __consistency_item }}"
    state: directory
    owner: root
    group: root
    mode: "0755"
  loop: ["{{ __consistency_directory | dirname }}", "{{ __consistency_directory }}"]
  loop_control:
    loop_var: __consistency_item

# Keep the owner: other collectors may write there too.
- name: Service | Create the metrics directory, writable by the service
  ansible.builtin.file:
    path: "{{ consistency_metrics_directory }}"
    state: directory
    group: "{{ __consistency_user }}"
    mode: "0775"
  when: consistency_metrics_directory != ''

- name: Service | Create the report directory, if it is outside the state directory
  ansible.builtin.file:
    path: "{{ consistency_report_directory }}"
    state: directory
    owner: "{{ __consistency_user }}"
    group: "{{ __consistency_user }}"
    mode: "0750"
  when: not consistency_report_directory.startswith(__consistency_state ~ '/')

# Must come before replacing the configuration, which holds the old metrics path.
- name: Service | Delete metrics files whose path has changed
  ansible.builtin.include_tasks: metrics.yml
  vars:
    __consistency_stale: "{{ __consistency_left | dict2items | selectattr('key', 'in', __consistency_calendars) }}"

# The program validates the file before the old one is replaced, and reports the invalid line. No password reaches the
# output: diff is off, validation errors quote no values, and the loop items are only names.
- name: Service | Write the configuration files
  ansible.builtin.template:
    src: consistency.json.j2
    dest: "{{ __consistency_directory }}/{{ __consistency_item }}.json"
    owner: "{{ __consistency_user }}"
    group: "{{ __consistency_user }}"
    mode: "0600"
    validate: >-
      /usr/bin/env PYTHONDONTWRITEBYTECODE=1 PYTHONPATH={{ __consistency_library }}
      {{ consistency_python }} -m {{ __consistency_package }}.program --check --config %s
  diff: false
  loop: "{{ __consistency_files.keys() }}"
  loop_control:
    loop_var: __consistency_item

- name: Service | Install the unit
  ansible.builtin.template:
    src: consistency@.service.j2
    dest: /etc/systemd/system/{{ __consistency_unit }}@.service
    owner: root
    group: root
    mode: "0644"
  register: __consistency_unit_written

- name: Service | Install the timers
  ansible.builtin.template:
    src: consistency.timer.j2
    dest: /etc/systemd/system/{{ __consistency_unit }}@{{ __consistency_item }}.timer
    owner: root
    group: root
    mode: "0644"
  loop: "{{ __consistency_calendars.keys() }}"
  loop_control:
    loop_var: __consistency_item
  register: __consistency_timers_written

- name: Service | Reload systemd
  ansible.builtin.systemd_service:
    daemon_reload: true
  when: __consistency_unit_written is changed or __consistency_timers_written is changed  # noqa: no-handler - has to be before the start

# This does not interrupt a running check: the service is a separate unit from its timer.
- name: Service | Start the timers, or restart those that changed
  ansible.builtin.systemd_service:
    name: "{{ __consistency_unit }}@{{ __consistency_item.__consistency_item }}.timer"
    state: "{{ 'restarted' if __consistency_item is changed else 'started' }}"
    enabled: true
  loop: "{{ __consistency_timers_written.results }}"
  loop_control:
    loop_var: __consistency_item
    label: "{{ __consistency_item.__consistency_item }}"
  when: not (ansible_check_mode and __consistency_item is changed)  # systemd may not know it yet
