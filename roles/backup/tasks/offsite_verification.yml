---
# The units are installed even without a schedule, for the playbook restore_verification.
- name: Off-site verification | Create the directory for restored copies
  ansible.builtin.include_tasks: place.yml
  vars:
    backup_copy: "{{ backup_verification_into }}"
  when: not __backup_is_verified

- name: Off-site verification | Create the directory of the drop-in
  ansible.builtin.file:
    path: "{{ __backup_units }}/lossless-mysql-ha-verification@offsite.service.d"
    state: directory
    owner: root
    group: root
    mode: "0755"

- name: Off-site verification | Install the units
  ansible.builtin.template:
    src: "{{ __backup_item }}.j2"
    dest: "{{ __backup_units }}/lossless-mysql-ha-{{ __backup_item | replace('-offsite.conf', '@offsite.service.d/download.conf') }}"
    owner: root
    group: root
    mode: "0644"
  loop: [offsite-trial.service, verification@.service, verification-offsite.conf, verification-offsite.timer]
  loop_control:
    loop_var: __backup_item
  register: __backup_trial_written
  when: backup_offsite_verification_on_calendar != '' or not __backup_item.endswith('.timer')

- name: Off-site verification | Reload systemd
  ansible.builtin.systemd_service:
    daemon_reload: true
  when: __backup_trial_written is changed  # noqa: no-handler - has to be before the start

- name: Off-site verification | Enable the timer
  ansible.builtin.systemd_service:
    name: lossless-mysql-ha-verification-offsite.timer
    state: "{{ 'restarted' if __backup_trial_written is changed else 'started' }}"
    enabled: true
  when: backup_offsite_verification_on_calendar != ''
