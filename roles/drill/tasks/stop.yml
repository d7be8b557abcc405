---
- name: List the running drill units
  delegate_to: "{{ drill_app_host }}"
  become: true
  ansible.builtin.command:
    argv: [systemctl, list-units, --all, --plain, --no-legend, "{{ __drill_writer_unit }}.service", "{{ __drill_observer_unit }}.service"]
  register: __drill_units
  changed_when: false

- name: Stop the running drill units
  delegate_to: "{{ drill_app_host }}"
  become: true
  ansible.builtin.systemd_service:
    name: "{{ __drill_running }}"
    state: stopped
  loop: >-
    {{ lookup('lossless.mysql_ha.value', 'drill_stop') | map('extract', __drill_unit_names)
       | select('in', __drill_units.stdout) | list }}
  loop_control:
    loop_var: __drill_running
