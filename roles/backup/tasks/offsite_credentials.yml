---
- name: Off-site | Restrict the rclone configuration to the off-site user
  ansible.builtin.file:
    path: "{{ backup_offsite_config }}"
    state: file
    owner: "{{ __backup_copier }}"
    group: root
    mode: "0600"
  register: __backup_credentials
  failed_when: __backup_credentials is failed and __backup_credentials.state | default('') != 'absent'

- name: Off-site | Require the rclone configuration
  ansible.builtin.assert:
    that: __backup_credentials.state | default('') != 'absent'
    fail_msg: >-
      {{ inventory_hostname }} cannot reach the off-site copy: {{ backup_offsite_config }} does not exist. Copy that file
      to the host, or create it there with: sudo rclone config --config {{ backup_offsite_config }}
    quiet: true
