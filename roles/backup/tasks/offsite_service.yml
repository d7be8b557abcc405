---
- name: Off-site | Create the off-site state directory
  ansible.builtin.file:
    path: "{{ backup_directory }}/offsite"
    state: directory
    owner: "{{ __backup_copier }}"
    group: "{{ __backup_reader }}"
    mode: "0750"

- name: Off-site | Install the units
  ansible.builtin.template:
    src: "{{ __backup_item }}.j2"
    dest: "{{ __backup_units }}/lossless-mysql-ha-{{ __backup_item }}"
    owner: root
    group: root
    mode: "0644"
  loop: [offsite.service, offsite.timer, offsite-binlog.service]
  loop_control:
    loop_var: __backup_item
  register: __backup_offsite_written

- name: Off-site | Reload systemd
  ansible.builtin.systemd_service:
    daemon_reload: true
  when: __backup_offsite_written is changed  # noqa: no-handler - has to be before the start

# A copy that began with another configuration may be uploading the binlog too. The timer resumes it.
- name: Off-site | Stop a running copy if the configuration changed
  ansible.builtin.systemd_service:
    name: lossless-mysql-ha-offsite.service
    state: stopped
  when: __backup_offsite_configured is changed  # noqa: no-handler - has to be before the start

- name: Off-site | Start or stop the continuous copy of the binlog
  ansible.builtin.systemd_service:
    name: lossless-mysql-ha-offsite-binlog.service
    state: "{{ __backup_running if lookup('lossless.mysql_ha.value', 'backup_offsite_rpo') | int else 'stopped' }}"
    enabled: "{{ lookup('lossless.mysql_ha.value', 'backup_offsite_rpo') | int != 0 }}"
  vars:
    __backup_running: "{{ 'restarted' if __backup_offsite_written is changed or __backup_offsite_configured is changed else 'started' }}"

- name: Off-site | Enable the timer
  ansible.builtin.systemd_service:
    name: lossless-mysql-ha-offsite.timer
    state: "{{ 'restarted' if __backup_offsite_written is changed else 'started' }}"
    enabled: true

- name: Off-site | Install the verification of the copy
  ansible.builtin.include_tasks: offsite_verification.yml
  when: __backup_can_verify_offsite

- name: Off-site | Disable the timer of that verification # noqa: command-instead-of-module - it may not be installed
  ansible.builtin.command:
    argv: [systemctl, disable, --now, lossless-mysql-ha-verification-offsite.timer]
    removes: "{{ __backup_units }}/timers.target.wants/lossless-mysql-ha-verification-offsite.timer"
  when: backup_offsite_verification_on_calendar == ''
