---
# Runs the service as its timer would. Variables: expected_verdict, expected_keys (in the report's format).
- name: Run the consistency check
  hosts: mysql_control
  gather_facts: false
  become: true
  tasks:
    - name: Run the service to completion
      ansible.builtin.command:
        argv: [systemctl, start, lossless-mysql-ha-consistency@whole.service]
      register: service
      changed_when: true
      failed_when: (service.rc == 0) != (expected_verdict == 'pass')

    - name: Read the newest report
      ansible.builtin.shell:
        cmd: cat /var/lib/lossless-mysql-ha-consistency/reports/*-whole.json
      register: text
      changed_when: false

    - name: Check the report
      vars:
        report: "{{ text.stdout | from_json }}"
        differences: "{{ report.tables | map(attribute='differences') | flatten }}"
      ansible.builtin.assert:
        that:
          - report.verdict == expected_verdict
          - report.finished
          - report.tables | map(attribute='table') | unique == ['account']
          - report.tables | map(attribute='replica') | unique | length == groups.mysql | length - 1
          - differences | length == expected_keys | length
          - differences | map(attribute='key') | list == expected_keys
        fail_msg: >-
          Expected the verdict {{ expected_verdict }}, but the report has {{ report.verdict }}: {{ report.tables }}
        quiet: true
