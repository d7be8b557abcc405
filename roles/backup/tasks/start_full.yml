---
# Starts the first of the scheduled full backups now, without waiting for it.
- name: Start a full backup
  ansible.builtin.systemd_service:
    name: "lossless-mysql-ha-full@{{ __backup_calendars | first }}.service"
    state: started
    no_block: true
  when: __backup_calendars | length > 0
