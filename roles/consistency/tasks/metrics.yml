---
# Removes metrics files that no run writes any more; they would report the last result forever.
# Variable: __consistency_stale, items of run name (key) and metrics file (value).
- name: Metrics | Stop running checks, which would write the files again
  ansible.builtin.systemd_service:
    name: "{{ __consistency_unit }}@{{ __consistency_item.key }}.service"
    state: stopped
  loop: "{{ __consistency_stale }}"
  loop_control:
    loop_var: __consistency_item
    label: "{{ __consistency_item.key }}"

- name: Metrics | Delete the stale metrics files
  ansible.builtin.file:
    path: "{{ __consistency_item.value }}"
    state: absent
  loop: "{{ __consistency_stale }}"
  loop_control:
    loop_var: __consistency_item
    label: "{{ __consistency_item.value }}"
