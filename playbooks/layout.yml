---
# Shows which losses of a host, zone or city the inventory's layout survives. Connects to no host, and changes nothing.
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: layout

- name: Plan the layout
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  tasks:
    - name: Plan and report the layout
      run_once: true
      block:
        - name: Compute the effect of each loss
          ansible.builtin.include_tasks: tasks/layout.yml

        - name: Show the plan
          ansible.builtin.debug:
            msg: "{{ mysql_ha_layout.summary }}"

        - name: Write the report
          ansible.builtin.include_tasks: tasks/artifact.yml
          vars:
            artifact_name: layout
            artifact_title: Layout
            artifact_good: "{{ not mysql_ha_layout.shortfalls }}"
            artifact: >-
              {{ {'kind': 'layout', 'verdict': 'insufficient' if mysql_ha_layout.shortfalls else 'sufficient',
                  'at': now().timestamp(), 'summary': mysql_ha_layout.summary, 'reasons': mysql_ha_layout.shortfalls,
                  'layout': mysql_ha_layout} }}
