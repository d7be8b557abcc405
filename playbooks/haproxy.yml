---
# Deploys HAProxy on the hosts of the group mysql_haproxy, for a cluster that site has deployed. Safe to run again.
- name: Load the inventory variables, and check the topology
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: haproxy
  tasks:
    - name: Require semi-sync
      ansible.builtin.import_tasks: tasks/require_topology.yml
      vars:
        required_topology: semi_sync
        required_instead: >-
          Applications reach a group through MySQL Router: run the playbook lossless.mysql_ha.router.
        haproxy_removes: >-
          {{ 'absent' in [haproxy_state | default('')] + query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true)
             | map('extract', hostvars) | map(attribute='haproxy_state', default='') | list }}
      when: not haproxy_removes

- name: Check the HAProxy hosts
  hosts: "{{ query('lossless.mysql_ha.hosts', 'haproxy') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check variables and ports
      ansible.builtin.include_role:
        name: lossless.mysql_ha.haproxy
        tasks_from: check

- name: Add the HAProxy hosts to the server certificates
  hosts: "{{ query('lossless.mysql_ha.hosts', 'database', skippable=true) }}"
  gather_facts: false
  become: true
  tasks:
    - name: Update the certificate without a restart
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: update_certificate

- name: Deploy HAProxy
  hosts: "{{ query('lossless.mysql_ha.hosts', 'haproxy') }}"
  gather_facts: false
  become: true
  roles:
    - role: lossless.mysql_ha.haproxy
