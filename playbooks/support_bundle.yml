---
# Writes the status, settings and logs of all hosts to support_bundle-TIME.tgz among the reports (docs/support-bundle.md).
# Changes nothing on the hosts.
- name: Load and check the variables
  hosts: all
  gather_facts: false
  any_errors_fatal: true
  pre_tasks:
    - name: Check the input
      ansible.builtin.import_tasks: tasks/check_input.yml
      vars:
        checked_playbook: support_bundle

- name: Collect a support bundle
  hosts: >-
    {{ query('lossless.mysql_ha.hosts', 'database', 'control', 'application', 'manager', 'haproxy', 'witness', 'backup', optional=true) }}
  gather_facts: false
  any_errors_fatal: true
  vars_files: [vars/connection.yml]
  tasks:
    - name: Read the status, settings and logs
      lossless.mysql_ha.mysql_support_info:
        since: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_support_since') }}"
        journal_directory: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_journal_directory') }}"
      become: true
      # A host whose disk hangs may never answer.
      timeout: 180
      ignore_unreachable: true
      ignore_errors: true
      any_errors_fatal: false
      register: support_found

    - name: Write the bundle on the controller
      delegate_to: localhost
      become: false
      check_mode: false
      diff: false
      run_once: true
      vars:
        support_directory: "{{ mysql_ha_reports }}/{{ support_name }}"
      block:
        # An earlier bundle may hold the only copy of an incident's logs.
        - name: Name the bundle after the time
          ansible.builtin.set_fact:
            support_name: "support_bundle-{{ now(utc=true, fmt='%Y%m%dT%H%M%SZ') }}"

        - name: Create its directory
          ansible.builtin.file:
            path: "{{ support_directory }}"
            state: directory
            mode: "0700"
          changed_when: false

        - name: Write a file for each host
          ansible.builtin.copy:
            dest: "{{ support_directory }}/{{ item }}.txt"
            content: "{{ hostvars[item].support_found.report | default('Not collected: ' ~ hostvars[item].support_found.msg | default('')) }}"
            mode: "0600"
          loop: "{{ ansible_play_hosts }}"
          changed_when: false

        - name: Pack the files
          ansible.builtin.command:
            argv: [sh, -c, 'umask 077 && "$0" -m tarfile -c "$1.tgz" "$1"', "{{ ansible_playbook_python }}", "{{ support_name }}"]
            chdir: "{{ mysql_ha_reports }}"
          changed_when: false

        - name: Show the path of the bundle
          ansible.builtin.debug:
            msg: >-
              {{ support_directory }}.tgz. Hosts that could not be read:
              {{ ansible_play_hosts | map('extract', hostvars) | rejectattr('support_found.report', 'defined')
                 | map(attribute='inventory_hostname') | join(', ') or 'none' }}.
