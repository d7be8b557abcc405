---
# Entry point: makes this host independent of DNS for the members that are addressed by name.
- name: Names | Pin the addresses of the members
  ansible.builtin.include_tasks: names_install.yml
  when: __server_member_names | length > 0
