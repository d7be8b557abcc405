---
# Schedules consistency checks on the first host of the group mysql_manager, or else on the first control host. Safe to
# run again.
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: consistency_service

- name: Schedule the consistency checks
  hosts: "{{ query('lossless.mysql_ha.hosts', 'manager') }}"
  gather_facts: true
  become: true
  any_errors_fatal: true
  vars:
    # Taken from the whole inventory, regardless of --limit.
    comparison_hosts: "{{ query('lossless.mysql_ha.hosts', 'manager') }}"
  tasks:
    # One host only: a second one would just double the load on the servers.
    - name: Configure the host that runs the checks
      when: inventory_hostname == comparison_hosts | first
      block:
        # Check before replacing any file of another cluster, including its CA certificate.
        - name: Refuse a host that checks another cluster
          ansible.builtin.include_role:
            name: lossless.mysql_ha.consistency
            tasks_from: check

        - name: Install the CA certificate
          ansible.builtin.include_role:
            name: lossless.mysql_ha.server
            tasks_from: ca_client

        - name: Install the consistency check service
          ansible.builtin.include_role:
            name: lossless.mysql_ha.consistency

    - name: Remove the consistency checks from the other hosts
      ansible.builtin.include_role:
        name: lossless.mysql_ha.consistency
      vars:
        consistency_runs: []
      when: inventory_hostname != comparison_hosts | first
