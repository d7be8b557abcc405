---
# Deploys MySQL Router on the application hosts, one at a time, and stops at the first that fails its health check. Safe
# to run again.
- name: Load the inventory variables, and check the topology
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: router
  tasks:
    - name: Require an InnoDB Cluster
      ansible.builtin.import_tasks: tasks/require_topology.yml
      vars:
        required_topology: innodb_cluster
        required_unless_set: mysql_ha_router_password
        required_instead: >-
          Run the playbook lossless.mysql_ha.haproxy instead, or set mysql_ha_connection_sharing.
          To remove the Routers of a dissolved group, give each of
          router_instances the state absent.
        # Removal needs no group. The role validates the instances.
        router_removes: >-
          {{ 'absent' in ([router_instances | default('')] + query('lossless.mysql_ha.hosts', 'application', skippable=true)
             | map('extract', hostvars) | map(attribute='router_instances', default='') | list) | string }}
        router_shares: >-
          {%- set found = [] -%}
          {%- for host in query('lossless.mysql_ha.hosts', 'application', skippable=true) -%}
          {%- set _ = found.append(lookup('lossless.mysql_ha.value', 'mysql_ha_connection_sharing', host=host)) -%}
          {%- endfor -%}
          {{ found is any }}
      when: not (router_removes or router_shares)

- name: Deploy MySQL Router on the application hosts
  hosts: "{{ query('lossless.mysql_ha.hosts', 'application') }}"
  gather_facts: true
  become: true
  serial: 1
  any_errors_fatal: true
  roles:
    - role: lossless.mysql_ha.router
