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
    - name: Full backup | Take it # noqa: command-instead-of-module - the module does not report the unit's failure
      ansible.builtin.command:
        argv: [systemctl, start, "{{ __backup_unit }}"]
      async: 604800
      poll: 2
      register: __backup_ended
      changed_when: true
      failed_when: false

    - name: Full backup | Fail unless it is complete
      ansible.builtin.assert:
        that: __backup_ended.rc == 0
        fail_msg: >-
          The full backup failed: {{ __backup_ended.stderr }} See journalctl -u {{ __backup_unit }} on
          {{ inventory_hostname }}. If the unit is missing, run the playbook lossless.mysql_ha.backup first.
        quiet: true

# A backup can be restored once the ownership transfer has taken it from the writer.
- name: Full backup | Wait for the newest manifest
  ansible.builtin.find:
    paths: "{{ backup_directory }}/full"
    patterns: manifest.json
    recurse: true
    depth: 2
  register: __backup_manifests
  until: (__backup_manifests.files | max(attribute='mtime')).pw_name != __backup_user
  retries: 60
  delay: 1

- name: Full backup | Record its name
  ansible.builtin.set_fact:
    backup_taken: "{{ (__backup_manifests.files | max(attribute='mtime')).path | dirname | basename }}"
