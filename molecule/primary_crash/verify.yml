---
- name: Check that a surviving server is the primary and that zero loss was proven
  hosts: mysql
  gather_facts: false
  become: true
  tasks:
    - name: Read the name of the old primary
      ansible.builtin.set_fact:
        molecule_old_primary: "{{ lookup('ansible.builtin.file', lookup('ansible.builtin.env', 'MOLECULE_EPHEMERAL_DIRECTORY') ~ '/old_primary') }}"

    - name: Check that the membership record is marked proven on both survivors
      when: inventory_hostname != molecule_old_primary
      ansible.builtin.include_tasks: ../shared/tasks/query.yml
      vars:
        question: SELECT CONCAT_WS(' ', proof, reason LIKE 'emergency%') FROM lossless_ha.term ORDER BY revision DESC LIMIT 1
        answer: proven 1

    - name: Read read_only
      when: inventory_hostname != molecule_old_primary
      ansible.builtin.command:
        argv: [mysql, --batch, --skip-column-names, --execute, "SELECT @@read_only"]
      register: read_only
      changed_when: false

    - name: Check that exactly one server is writable
      ansible.builtin.assert:
        that: >-
          ansible_play_hosts_all | difference([molecule_old_primary]) | map('extract', hostvars)
          | map(attribute='read_only.stdout') | sort == ['0', '1']
        quiet: true
