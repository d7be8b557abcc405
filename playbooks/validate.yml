---
# Checks the inventory's names, values and layout (docs/validation.md). Connects to no host, and writes no report.
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: validate

- name: Check the layout
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control')[:1] }}"
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Compute the effect of each loss
      ansible.builtin.import_tasks: tasks/layout.yml

    # The playbook site refuses a semi-sync layout that risks data with its current primary, which is unknown here.
    - name: Refuse a layout that risks data with every primary
      ansible.builtin.fail:
        msg: "The layout does not meet mysql_ha_survive. {{ mysql_ha_layout.shortfalls | join(' ') }}"
      when: mysql_ha_layout.k is not none and mysql_ha_layout.commits | reject('in', validate_unsafe) | list | length == 0
      vars:
        validate_unsafe: >-
          {{ mysql_ha_layout.losses | selectattr('level', 'in', lookup('lossless.mysql_ha.value', 'mysql_ha_survive'))
             | rejectattr('data_safe') | map(attribute='primary') | list }}

    - name: Show the result
      ansible.builtin.debug:
        msg: The inventory is valid.
