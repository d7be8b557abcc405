---
# A server that an earlier release has deployed lacks the command, and its unit refuses no start.
- name: Settings | Check that mysqld would be allowed to start again
  ansible.builtin.command:
    argv: ["{{ __server_settings_check }}"]
    removes: "{{ __server_settings_check }}"
  changed_when: false
