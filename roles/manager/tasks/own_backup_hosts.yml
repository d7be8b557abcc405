---
# The playbook backup also registers a backup host before the manager and its user exist.
- name: Backup host | List the registrations
  ansible.builtin.find:
    paths: "{{ __manager_config | dirname }}"
    patterns: backup-host.*.json
  register: __manager_registered

- name: Backup host | Give the registrations to the manager
  ansible.builtin.file:
    path: "{{ __manager_item }}"
    owner: "{{ __manager_user }}"
    group: "{{ __manager_user }}"
    mode: "0600"
  loop: "{{ __manager_registered.files | rejectattr('pw_name', 'eq', __manager_user) | map(attribute='path') }}"
  loop_control:
    loop_var: __manager_item
