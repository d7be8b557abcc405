---
# Deploys MySQL Router on the application hosts, one at a time, and stops at the first that fails its health check. Safe
# to run again.
- name: Load the inventory variables
  hosts: all
  gather_facts: false

- name: Deploy MySQL Router on the application hosts
  hosts: "{{ query('lossless.mysql_ha.hosts', 'application') }}"
  gather_facts: true
  become: true
  serial: 1
  any_errors_fatal: true
  roles:
    - role: lossless.mysql_ha.router
