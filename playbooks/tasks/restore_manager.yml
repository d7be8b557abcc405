---
# On a manager host, after the members were replaced.
- name: Update the manager
  ansible.builtin.include_tasks: update_manager.yml

- name: Look for consistency check configurations
  ansible.builtin.stat:
    path: /etc/lossless-mysql-ha/consistency
    get_checksum: false
  register: restore_consistency_directory

- name: List the consistency checks
  ansible.builtin.find:
    paths: /etc/lossless-mysql-ha/consistency
    patterns: "*.json"
  register: restore_consistency
  when: restore_consistency_directory.stat.exists

- name: Update the consistency checks
  ansible.builtin.include_role:
    name: lossless.mysql_ha.consistency
  when: restore_consistency.files | default([]) | length > 0
