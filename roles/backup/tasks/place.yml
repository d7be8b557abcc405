---
# Entry point: creates the parent directory of a restored copy, for copies and their related files. Variable:
# backup_copy.
- name: Restore directory | Read the owner
  ansible.builtin.stat:
    path: "{{ backup_copy | dirname }}"
    follow: true
    get_checksum: false
  register: __backup_place

- name: Restore directory | Refuse a directory of another user
  ansible.builtin.assert:
    that: not __backup_place.stat.exists or __backup_place.stat.pw_name | default('') == __backup_user
    fail_msg: >-
      {{ backup_copy | dirname }} does not belong to {{ __backup_user }}, and restored copies need a dedicated
      directory. Use a subdirectory: -e mysql_ha_restore_into={{ [backup_copy | dirname, 'restored', 'copy'] | path_join
      }}
    quiet: true

- name: Restore directory | Create the directory
  ansible.builtin.file:
    path: "{{ backup_copy | dirname }}"
    state: directory
    owner: "{{ __backup_user }}"
    group: "{{ __backup_user }}"
    mode: "0700"
  when: not __backup_place.stat.exists
