---
# Upgrades one server that takes no writes, then waits until the cluster is healthy again.
- name: Install the latest release
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: upgrade

- name: Wait until the cluster is healthy before upgrading the next server
  delegate_to: "{{ query('lossless.mysql_ha.hosts', 'control') | first }}"
  become: false
  lossless.mysql_ha.mysql_topology_info:
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  register: upgrade_topology
  until: upgrade_topology.health.serving | default(false) or upgrade_topology.restart_loops | default([]) | length > 0
  retries: 60
  delay: 1
  when: not ansible_check_mode

- name: Stop at a restart loop
  ansible.builtin.import_tasks: refuse_restart_loop.yml
  vars:
    waited_topology: "{{ upgrade_topology }}"
