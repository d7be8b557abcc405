---
- name: Off-site | Look for the units
  ansible.builtin.find:
    paths: "{{ __backup_units }}"
    patterns: [lossless-mysql-ha-offsite.timer, lossless-mysql-ha-offsite-binlog.service, lossless-mysql-ha-verification-offsite.timer]
  register: __backup_offsite_units

- name: Off-site | Disable the units
  ansible.builtin.systemd_service:
    name: "{{ __backup_item }}"
    state: stopped
    enabled: false
  loop: "{{ __backup_offsite_units.files | map(attribute='path') | map('basename') }}"
  loop_control:
    loop_var: __backup_item

# Otherwise its alerts would fire forever.
- name: Off-site | Delete the status of the copy
  ansible.builtin.file:
    path: "{{ backup_directory }}/offsite/status.json"
    state: absent
  when: __backup_offsite_units.matched > 0
