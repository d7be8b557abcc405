---
- name: Crash the primary
  hosts: mysql
  gather_facts: false
  become: true
  tasks:
    - name: Kill mysqld on the primary
      ansible.builtin.include_tasks: ../shared/tasks/crash.yml

    - name: Record the name of the old primary
      run_once: true
      delegate_to: localhost
      become: false
      ansible.builtin.copy:
        content: "{{ molecule_primary }}"
        dest: "{{ lookup('ansible.builtin.env', 'MOLECULE_EPHEMERAL_DIRECTORY') }}/old_primary"
        mode: "0644"
