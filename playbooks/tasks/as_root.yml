---
# Sets as_root: whether a module needs root on this host to write to its state directory. A login user with write access
# needs no sudo. Variable: as_root_for, the directory.
- name: Check write access to {{ as_root_for }}
  ansible.builtin.command:
    argv:
      - sh
      - -c
      - 'd=$1; while [ ! -e "$d" ]; do d=$(dirname -- "$d"); done; [ -w "$d" ]'
      - sh
      - "{{ as_root_for }}"
  register: as_root_asked
  changed_when: false
  failed_when: as_root_asked.rc not in [0, 1]
  check_mode: false

- name: Record whether root is needed
  ansible.builtin.set_fact:
    as_root: "{{ as_root_asked.rc == 1 }}"
