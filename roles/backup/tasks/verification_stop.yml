---
- name: Verification | Look for the timer
  ansible.builtin.stat:
    path: "{{ __backup_units }}/lossless-mysql-ha-verification.timer"
    get_checksum: false
  register: __backup_verification_timer

- name: Verification | Disable the timer
  ansible.builtin.systemd_service:
    name: lossless-mysql-ha-verification.timer
    state: stopped
    enabled: false
  when: __backup_verification_timer.stat.exists
