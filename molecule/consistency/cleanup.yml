---
- name: Remove the consistency check timer
  ansible.builtin.import_playbook: lossless.mysql_ha.consistency_service
  vars:
    mysql_ha_consistency_runs: []

- name: Remove the metrics directory
  hosts: mysql_control
  gather_facts: false
  become: true
  tasks:
    - name: Delete the directory
      ansible.builtin.file:
        path: /var/lib/molecule-metrics
        state: absent

- name: Remove the test table
  hosts: mysql
  gather_facts: false
  become: true
  tasks:
    - name: Find the primary
      ansible.builtin.include_tasks: ../shared/tasks/primary.yml

    - name: Drop the test database
      when: inventory_hostname == molecule_primary
      ansible.builtin.command:
        argv: [mysql, --execute, DROP DATABASE molecule_bank]
      changed_when: true
