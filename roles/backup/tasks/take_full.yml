---
# Entry point: takes a full backup, a clone if one is scheduled, and waits for it. Sets backup_taken to its name.
- name: Full backup | Require a schedule
  ansible.builtin.assert:
    that: __backup_fulls | length > 0
    fail_msg: Cannot take a full backup on {{ inventory_hostname }}, because backup_fulls is empty.
    quiet: true

- name: Full backup | Run the unit of the schedule
  vars:
    __backup_schedule: >-
      {{ (__backup_fulls | rejectattr('method', 'defined') | list
          + __backup_fulls | selectattr('method', 'defined') | sort(attribute='method')) | first }}
    __backup_unit: lossless-mysql-ha-full@{{ __backup_schedule.name }}.service
  block:
    - name: Full backup | Take it
      lossless.mysql_ha.mysql_backup_unit:
        job: backup
        name: "{{ __backup_schedule.name }}"
        directory: "{{ backup_directory }}"
        only_if_needed: "{{ __backup_only_if_needed | default(false) }}"
        progress_every: 15
      register: __backup_ended

    - name: Full backup | Fail unless it is complete
      ansible.builtin.assert:
        that: __backup_ended.status == 0
        fail_msg: >-
          The full backup failed: {{ __backup_ended.message }} See journalctl -u {{ __backup_unit }} on
          {{ inventory_hostname }}. If the unit is missing, run the playbook lossless.mysql_ha.backup first.
        quiet: true

- name: Full backup | Record its name
  ansible.builtin.set_fact:
    backup_taken: "{{ __backup_ended.newest_backup }}"
