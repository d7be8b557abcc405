---
- name: Verify the group on the servers
  ansible.builtin.import_playbook: ../shared/verify_group.yml
  vars:
    primaries: "{{ groups.mysql | length }}"
