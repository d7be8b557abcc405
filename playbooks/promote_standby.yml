---
# Promotes the standby city after the active one was lost. It may lose transactions (docs/standby.md).
#   -e mysql_ha_to_city=CITY -e mysql_ha_decided_by=NAME
- name: Load the inventory variables, and check the topology
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: promote_standby
  tasks:
    - name: Require semi-sync
      ansible.builtin.import_tasks: tasks/require_topology.yml
      vars:
        required_topology: semi_sync
        required_instead: Run the playbook lossless.mysql_ha.recover_cluster.

- name: Find the hosts that have survived
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control', 'backup', 'database', optional=true, skippable=true) }}"
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Choose the host that runs the promotion
      ansible.builtin.import_tasks: tasks/force_hosts.yml
      vars:
        force_candidates: >-
          {{ query('lossless.mysql_ha.members', city=lookup('lossless.mysql_ha.value', 'mysql_ha_to_city')) | map(attribute='name') | list }}

- name: Promote by force
  hosts: "{{ groups.lossless_promoter | default([]) }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  tasks:
    - name: Collect the surviving transactions, and promote
      vars:
        failover_mode: promote_standby
      ansible.builtin.include_tasks: tasks/force.yml
