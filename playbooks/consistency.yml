---
# Runs one consistency check of every replica against the primary, from the control host. Changes no data.
# The play fails unless the verdict is pass; with -e mysql_ha_consistency_fail=false it only reports.
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: consistency

- name: Check that the replicas are consistent with the primary
  hosts: "{{ query('lossless.mysql_ha.hosts', 'control') }}"
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  vars:
    comparison_modes: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_modes') }}"
    comparison_limits: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_limits') }}"
  module_defaults:
    group/lossless.mysql_ha.all: "{{ lookup('lossless.mysql_ha.connection', account='reconcile') }}"
  tasks:
    - name: Run the consistency check and report
      run_once: true
      block:
        - name: Check write access to the state directory
          ansible.builtin.include_tasks: tasks/as_root.yml
          vars:
            as_root_for: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_state_directory') }}"

        # The check only reads, so it also runs in check mode.
        - name: Compare the replicas with the primary
          become: "{{ as_root }}"
          lossless.mysql_ha.mysql_consistency:
            modes: "{{ comparison_modes }}"
            include: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_include') }}"
            exclude: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_exclude') }}"
            time_column: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_time_column') }}"
            time_zone: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_time_zone') }}"
            first_window: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_first_window') }}"
            binlog_index: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_binlog_index') }}"
            assertions: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_assertions') }}"
            admin_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_user') }}"
            admin_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_password') if 'snapshot' in comparison_modes else omit }}"
            reveal: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_reveal') }}"
            statement_timeout: "{{ comparison_limits.statement_timeout | default(omit) }}"
            catch_up_timeout: "{{ comparison_limits.catch_up_timeout | default(omit) }}"
            within: "{{ comparison_limits.within | default(omit) }}"
            lock_timeout: "{{ comparison_limits.lock_timeout | default(omit) }}"
            max_threads_running: "{{ comparison_limits.max_threads_running | default(omit) }}"
            max_differences: "{{ comparison_limits.max_differences | default(omit) }}"
            max_latency: "{{ comparison_limits.max_latency | default(omit) }}"
            max_rows_without_key: "{{ comparison_limits.max_rows_without_key | default(omit) }}"
            listed: "{{ comparison_limits.listed | default(omit) }}"
            state_directory: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_state_directory') }}"
            report_directory: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_report_directory') }}"
            record: "{{ not ansible_check_mode }}"
            fail_on_difference: false
          check_mode: false
          register: mysql_ha_consistency

        - name: Show the verdict
          ansible.builtin.debug:
            msg: "{{ mysql_ha_consistency.summary }}"

        # Failing to fetch the report does not change the verdict.
        - name: Collect the report
          block:
            - name: Fetch the report
              become: "{{ as_root }}"
              ansible.builtin.fetch:
                src: "{{ consistency_file }}"
                dest: "{{ mysql_ha_reports }}/consistency{{ (consistency_file | splitext) | last }}"
                flat: true
              loop: ["{{ mysql_ha_consistency.files.json }}", "{{ mysql_ha_consistency.files.page }}"]
              loop_control:
                loop_var: consistency_file
              check_mode: false
              changed_when: false

            # As on the control host: the report identifies rows and may contain their values.
            - name: Restrict access to the fetched report
              delegate_to: localhost
              become: false
              ansible.builtin.file:
                path: "{{ mysql_ha_reports }}/consistency.{{ consistency_kind }}"
                mode: "0640"
              loop: [json, html]
              loop_control:
                loop_var: consistency_kind
              check_mode: false
              changed_when: false

            - name: Show the path of the report
              ansible.builtin.debug:
                msg: "{{ mysql_ha_reports }}/consistency.html"

          rescue:
            - name: Show the path of the report on the control host
              ansible.builtin.debug:
                msg: >-
                  Cannot fetch the report to {{ mysql_ha_reports }}: {{ ansible_failed_result.msg | default('') }} The
                  report is {{ mysql_ha_consistency.files.page }} on {{ inventory_hostname }}.

        - name: Fail unless the verdict is pass
          ansible.builtin.assert:
            that: mysql_ha_consistency.verdict == 'pass' and mysql_ha_consistency.finished
            fail_msg: "{{ mysql_ha_consistency.summary | first }} See {{ mysql_ha_reports }}/consistency.html."
            success_msg: "{{ mysql_ha_consistency.summary | first }}"
          when: lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_fail')
