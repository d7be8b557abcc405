---
# On a backup host: runs a restore verification, and fails unless it passes. Variable: verified_backup.
- name: Name the unit and the directory of its reports
  ansible.builtin.set_fact:
    verified_unit: "lossless-mysql-ha-verification@{{ verified_backup }}.service"
    verified_reports: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_into') | dirname }}/reports"

- name: Report what check mode cannot predict
  ansible.builtin.debug:
    msg: "NOT CHECKED: check mode verifies no backup."
  when: ansible_check_mode

- name: Run the verification, except in check mode
  when: not ansible_check_mode
  block:
    # Use the timer's unit, so that manual and scheduled runs are identical and a long restore needs no lasting
    # connection.
    - name: Restore, compare and remove the copy
      lossless.mysql_ha.mysql_backup_unit:
        job: verification
        name: "{{ verified_backup }}"
        directory: "{{ backup_directory | default(lookup('lossless.mysql_ha.value', 'mysql_ha_backup_directory')) }}"
        progress_every: 15
      register: verification_ended
      changed_when: false

    - name: Read the exit status of the unit
      ansible.builtin.command:
        argv: [systemctl, show, --value, --property=ExecMainStatus, "{{ verified_unit }}"]
      register: verification_status
      changed_when: false

    - name: Read the log of the failed unit
      ansible.builtin.command:
        argv: [journalctl, "--unit={{ verified_unit }}", --output=cat, --lines=12, --no-pager]
      register: verification_said
      changed_when: false
      when: verification_ended.status != 0

    - name: Find the reports, if the run reached a verdict
      ansible.builtin.find:
        paths: "{{ verified_reports }}"
        patterns: ["*-restore.json", "*-restore.html", "*-restored.html"]
      register: verification_files
      when: verification_status.stdout in ['0', '1']

    - name: Fetch the reports
      ansible.builtin.fetch:
        src: "{{ verification_file }}"
        dest: "{{ mysql_ha_reports }}/"
        flat: true
      loop: "{{ verification_files.files | default([]) | map(attribute='path') }}"
      loop_control:
        loop_var: verification_file
      changed_when: false

    - name: Fail unless the verdict is pass
      ansible.builtin.assert:
        that: verification_ended.status == 0
        fail_msg: >-
          {{ (verification_said.stdout_lines | default([])) | join(' ') }} {{ verification_ended.message }}
          {{ 'Run the playbook lossless.mysql_ha.backup first.' if verification_ended.status == 5 else '' }}
        success_msg: The backup was restored and matches the cluster. See {{ mysql_ha_reports }}.
