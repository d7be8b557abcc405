---
- name: Disable semi-sync on the primary, then crash it
  hosts: mysql
  gather_facts: false
  become: true
  tasks:
    - name: Find the primary
      ansible.builtin.include_tasks: ../shared/tasks/primary.yml

    - name: Disable semi-sync
      when: inventory_hostname == molecule_primary
      ansible.builtin.command:
        argv: [mysql, --execute, SET GLOBAL rpl_semi_sync_source_enabled = OFF]
      changed_when: true

    - name: Wait until the heartbeat on every replica reports semi-sync off
      ansible.builtin.include_tasks: ../shared/tasks/query.yml
      vars:
        question: SELECT source_active FROM lossless_ha.heartbeat ORDER BY written_at DESC LIMIT 1
        answer: "0"

    - name: Kill mysqld on the primary
      ansible.builtin.include_tasks: ../shared/tasks/crash.yml
