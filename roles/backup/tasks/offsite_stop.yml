---
- name: Off-site | Look for the timer
  ansible.builtin.stat:
    path: "{{ __backup_units }}/lossless-mysql-ha-offsite.timer"
    get_checksum: false
  register: __backup_offsite_timer

- name: Off-site | Disable the timer
  ansible.builtin.systemd_service:
    name: lossless-mysql-ha-offsite.timer
    state: stopped
    enabled: false
  when: __backup_offsite_timer.stat.exists
