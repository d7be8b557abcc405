---
# Reports the rows that a forced promotion has lost, and makes their city the standby (docs/standby.md).
#   -e mysql_ha_returning_city=CITY, and then also -e mysql_ha_given_up=GTIDS
- name: Load the inventory variables, and check the topology
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: rejoin_city
  tasks:
    - name: Require semi-sync
      ansible.builtin.import_tasks: tasks/require_topology.yml
      vars:
        required_topology: semi_sync
        required_instead: Run the playbook lossless.mysql_ha.recover_cluster.

    - name: Check that the city has servers
      run_once: true
      ansible.builtin.assert:
        that: query('lossless.mysql_ha.members', city=lookup('lossless.mysql_ha.value', 'mysql_ha_returning_city')) | length > 0
        fail_msg: >-
          Name the city to rejoin with -e mysql_ha_returning_city=CITY, one of {{ query('lossless.mysql_ha.members') |
          map(attribute='city') | select | unique | join(', ') or 'none: mysql_ha_city is not set' }}.
        quiet: true

- name: Rejoin the members of the city
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database') + query('lossless.mysql_ha.hosts', 'witness', optional=true, skippable=true) }}"
  become: true
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  vars:
    rejoin_in: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_returning_city') }}"
    rejoin_servers: "{{ query('lossless.mysql_ha.members', city=rejoin_in) | map(attribute='name') | list }}"
  tasks:
    - name: Read the witnesses
      ansible.builtin.import_tasks: tasks/witness_rows.yml
      vars:
        witness_rows_of: >-
          {{ rejoin_servers + query('lossless.mysql_ha.members', witnesses=true, city=rejoin_in) | map(attribute='name') | list }}

    - name: Archive what only this server has, and rejoin it if that is given up
      lossless.mysql_ha.mysql_rejoin:
        name: "{{ inventory_hostname }}"
        given_up: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_given_up') }}"
        replication_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_replication_password') }}"
        heartbeat_period: "{{ lookup('lossless.mysql_ha.derived', 'heartbeat_period') }}"
        clone_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_clone_password') }}"
      throttle: 1
      failed_when: false
      ignore_unreachable: true
      any_errors_fatal: false
      register: rejoin_result
      when: inventory_hostname in rejoin_servers

    - name: Report the lost rows
      run_once: true
      ansible.builtin.assert:
        that: rejoin_report.complete
        fail_msg: "{{ rejoin_report.lines }}"
        success_msg: "{{ rejoin_report.lines }}"
      vars:
        rejoin_report: >-
          {{ dict(ansible_play_hosts | zip(ansible_play_hosts | map('extract', hostvars, 'rejoin_result')))
             | lossless.mysql_ha.lost_rows(dict(ansible_play_hosts | zip(ansible_play_hosts | map('extract', hostvars, 'witness_rows')))) }}
