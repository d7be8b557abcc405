---
# Deploys the manager on the hosts of the group mysql_manager, or else on the control hosts. Safe to run again.
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: manager

- name: Deploy the manager and its CLI
  hosts: "{{ query('lossless.mysql_ha.hosts', 'manager') }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  tasks:
    - name: Install the CA certificate
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: ca_client

    - name: Install or update the manager
      ansible.builtin.include_role:
        name: lossless.mysql_ha.manager

    - name: Register the HAProxy hosts
      ansible.builtin.include_role:
        name: lossless.mysql_ha.haproxy
        tasks_from: register
      # The lookup fails in an inventory whose clusters name different HAProxy hosts.
      when:
        - inventory_hostname == ansible_play_batch[0]
        - query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true, errors='ignore') | length > 0
