---
# On the database hosts: clones the restored backup into every member. Afterwards, this restore never wipes them again.
- name: Wait for the restored backup
  ansible.builtin.include_tasks: restore_donor.yml
  vars:
    restore_waits: true

- name: Clone in rounds, in which every finished member becomes a donor
  ansible.builtin.include_tasks: restore_clone.yml
  loop: "{{ restore_plan.clone_rounds }}"
  loop_control:
    loop_var: restore_round
    label: "{{ restore_round.keys() | join(', ') }}"

- name: Record that the members have the restored data
  lossless.mysql_ha.mysql_restore_cluster:
    state: seeded
    checkpoint: "{{ restore_plan.checkpoint }}"
    hosts: "{{ restore_hosts | map('extract', hostvars, 'restore_new_state') | list }}"
    new_members: "{{ query('lossless.mysql_ha.members') }}"
    primary: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_first_primary') }}"
  module_defaults:
    lossless.mysql_ha.mysql_restore_cluster: "{{ restore_module_defaults }}"
  run_once: true
  delegate_to: "{{ restore_source }}"
  become: true
  become_user: lossless-mysql-backup
  vars: {ansible_remote_tmp: /tmp}
  register: restore_seeded
