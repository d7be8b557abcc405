---
# Waits until every member in service takes part. A setting that differs is no obstacle: a restart may be its fix.
- name: Wait until the cluster has all its members
  delegate_to: "{{ query('lossless.mysql_ha.hosts', 'control') | first }}"
  become: false
  lossless.mysql_ha.mysql_topology_info:
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  register: rolling_topology
  until: rolling_topology.health.complete | default(false) or rolling_topology.restart_loops | default([]) | length > 0
  retries: "{{ rolling_retries | default(lookup('lossless.mysql_ha.value', 'mysql_ha_reboot_timeout') // 2) }}"
  delay: 1

- name: Stop at a restart loop
  ansible.builtin.import_tasks: refuse_restart_loop.yml
  vars:
    waited_topology: "{{ rolling_topology }}"
