---
- name: Verification | Create the directory for restored copies
  ansible.builtin.include_tasks: place.yml
  vars:
    backup_copy: "{{ backup_verification_into }}"

- name: Verification | Install the units
  ansible.builtin.template:
    src: "{{ __backup_item }}.j2"
    dest: "{{ __backup_units }}/lossless-mysql-ha-{{ __backup_item }}"
    owner: root
    group: root
    mode: "0644"
  loop: [verification@.service, verification.timer]
  loop_control:
    loop_var: __backup_item
  register: __backup_verification_written

- name: Verification | Reload systemd
  ansible.builtin.systemd_service:
    daemon_reload: true
  when: __backup_verification_written is changed  # noqa: no-handler - has to be before the start

- name: Verification | Enable the timer
  ansible.builtin.systemd_service:
    name: lossless-mysql-ha-verification.timer
    state: "{{ 'restarted' if __backup_verification_written is changed else 'started' }}"
    enabled: true
