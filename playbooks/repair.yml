---
# Takes the next step of the advice until the cluster is healthy, in either topology. It stops where data could be lost, and
# prints the command that goes on. It can be killed and repeated, and --check only prints the plan. See docs/repair.md.
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: repair

- name: Repair the cluster
  hosts: &control "{{ query('lossless.mysql_ha.hosts', 'control')[:1] }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: &connection [vars/connection.yml]
  module_defaults: &defaults
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection') }}"
  vars: &without_consent
    mysql_ha_accept_data_loss: ""
    mysql_ha_given_up: ""
    mysql_ha_expendable: []
  tasks:
    - name: Refuse consent, which is for one command
      ansible.builtin.assert:
        that: query('lossless.mysql_ha.value', 'mysql_ha_accept_data_loss', 'mysql_ha_given_up', 'mysql_ha_expendable') is not any
        fail_msg: >-
          This playbook takes only steps that lose no data. Run it without mysql_ha_accept_data_loss, mysql_ha_given_up and
          mysql_ha_expendable; it prints the command that needs them. Nothing was changed.
        quiet: true

    - name: Check write access to the failover journal
      ansible.builtin.include_tasks: tasks/as_root.yml
      vars:
        as_root_for: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_journal_directory') }}"

    - name: Follow the advice
      ansible.builtin.include_tasks: tasks/repair.yml

- name: Deploy the servers that have lost their data, where there are any
  ansible.builtin.import_playbook: site.yml
  vars:
    __limit_to_group: lossless_to_deploy

- name: Repair the rest
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control')[:1] if groups.lossless_to_deploy is defined else [] }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: *connection
  module_defaults: *defaults
  vars: *without_consent
  tasks:
    - name: Follow the advice
      ansible.builtin.include_tasks: tasks/repair.yml

- name: Restore PITR, where the inventory has a backup host
  hosts: "{{ query('lossless.mysql_ha.hosts', 'backup', optional=true, skippable=true) if groups.lossless_serving is defined else [] }}"
  gather_facts: false
  become: true
  tasks:
    - name: Take a full backup if PITR needs one
      ansible.builtin.include_tasks: tasks/repair_backup.yml

- name: Report the result
  hosts: *control
  gather_facts: false
  vars_files: *connection
  vars:
    repair_advice: "{{ repair_topology.advice }}"
    repair_problems: >-
      {{ ([repair_advice.text] if repair_advice.steps else [])
         + groups.all | map('extract', hostvars) | selectattr('repair_backup_error', 'defined') | map(attribute='repair_backup_error') | list }}
  tasks:
    - name: Write the report
      ansible.builtin.include_tasks: tasks/artifact.yml
      vars:
        artifact_name: repair
        artifact_title: Repair
        artifact_good: "{{ not repair_problems }}"
        artifact: >-
          {{ {'kind': 'repair', 'verdict': repair_topology.verdict, 'at': repair_topology.observed_at, 'summary': repair_topology.summary,
              'reasons': repair_problems, 'steps': repair_log | default([]), 'topology': repair_topology} }}

    - name: Show the result
      ansible.builtin.debug:
        msg: "{{ repair_topology.summary + repair_log | default([]) }}"

    - name: Stop for an operator
      ansible.builtin.fail:
        msg: >-
          {{ 'Not repaired: the next step needs your consent.' if repair_advice.steps and repair_advice.steps[0].cost else 'Not repaired.' }}
          {{ repair_problems | join(' ') }}
      when: repair_problems | length > 0 and not (ansible_check_mode and repair_advice.steps[:1] | selectattr('automatic'))
