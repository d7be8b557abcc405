---
# Validates a draft of the option file with mysqld before it is installed, and checks its effect on an existing server.
# The draft is written next to the option file, where AppArmor lets mysqld read it; its name does not end in .cnf.
- name: Configure | Look for the collection's option file
  ansible.builtin.stat:
    path: "{{ __server_config }}"
    get_checksum: false
  register: __server_ours

- name: Configure | Read the options of the existing option files
  ansible.builtin.command:
    argv: [my_print_defaults, mysqld, server]
  register: __server_print_defaults
  changed_when: false
  failed_when: false
  check_mode: false

# mysqld ignores an option file that is unreadable or world-writable, and everything that the file includes.
- name: Configure | Find option files that mysqld would ignore
  ansible.builtin.command:
    argv: [runuser, -u, mysql, --, find, -L, "{{ __server_first_config }}", "{{ __server_config | dirname }}", -maxdepth, "0",
           "!", -readable, -o, -type, f, -perm, -o+w]
    chdir: /
  register: __server_passed_over
  changed_when: false
  # find fails if a file does not exist, as with a manually installed MySQL.
  failed_when: false
  check_mode: false

- name: Configure | Fail if mysqld would ignore the collection's option file
  ansible.builtin.fail:
    msg: >-
      mysqld on {{ inventory_hostname }} ignores {{ __server_passed_over.stdout_lines | join(' and ') }}, and would
      start without the collection's settings. Make it readable by the user mysql and writable only by root (mode 0644
      for a file). Nothing was changed.
  when: __server_passed_over.stdout_lines | default([]) | length > 0

- name: Configure | Validate a draft of the option file
  block:
    - name: Configure | Write the draft
      ansible.builtin.template:
        src: lossless.cnf.j2
        dest: "{{ __server_draft }}"
        owner: root
        group: root
        mode: "0644"
      check_mode: false
      changed_when: false
      diff: false

    - name: Configure | Run mysqld --validate-config
      ansible.builtin.command:
        argv: >-
          {{ [__server_mysqld, '--defaults-file=' ~ __server_draft, '--defaults-group-suffix=_lossless', '--user=mysql',
              '--validate-config']
             + __server_print_defaults.stdout_lines | select('match', __server_installation_options) }}
      register: __server_validated
      changed_when: false
      failed_when: false
      check_mode: false

    - name: Configure | Check that mysqld accepts the draft
      ansible.builtin.assert:
        that: __server_validated.rc == 0
        fail_msg: >-
          mysqld {{ __server_version }} on {{ inventory_hostname }} would not start with this configuration, and nothing
          was changed: {{ __server_errors | default(__server_said[:5], true) | join(' ') }} Check your options in
          server_settings.
        quiet: true
      vars:
        __server_said: "{{ __server_validated.stderr_lines + __server_validated.stdout_lines }}"
        __server_errors: >-
          {{ __server_said | select('search', 'ERROR') | map('regex_replace', '^.*[[]Server[]] ', '')
             | reject('search', 'Aborting') | list }}

    - name: Configure | Look for problems that mysqld does not detect
      ansible.builtin.command:
        argv: >-
          {{ [server_python, '-m', __server_package ~ '.server.config_precheck', '--config', __server_config, '--draft', __server_draft]
             + (['--included'] if __server_is_included | bool else []) }}
      environment:
        PYTHONPATH: "{{ __server_library }}"
      register: __server_obstacles
      changed_when: false
      check_mode: false
      # In check mode, the library of an earlier version may still be installed.
      failed_when: __server_obstacles.rc != 0 and not (ansible_check_mode and 'No module named' in __server_obstacles.stderr)

    - name: Configure | Check that the server would start with its existing data and logs
      ansible.builtin.assert:
        that: __server_in_the_way | length == 0
        fail_msg: "MySQL on {{ inventory_hostname }}: {{ __server_in_the_way | join(' ') }} Nothing was changed."
        quiet: true
      vars:
        __server_in_the_way: "{{ __server_obstacles.stdout | default('[]', true) | from_json }}"

    - name: Configure | Compare the draft with the settings of an existing server
      ansible.builtin.include_tasks: status.yml
      vars:
        __server_status_of: "{{ __server_draft }}"
      when: not __server_ours.stat.exists and (__server_adopted.stdout | from_json).answers

    - name: Configure | Refuse a pending restart on a server that takes application writes
      ansible.builtin.assert:
        that: not __server_status.restart or not __server_status.serving or server_restart_primary | bool
        fail_msg: >-
          {{ inventory_hostname }} takes application writes, and needs a restart to become a member, for {{
          __server_waiting[:4] | join(', ') }}{{ ' and ' ~ (__server_waiting | length - 4) ~ ' more' if __server_waiting
          | length > 4 else '' }}. Nothing was changed. When writes may be interrupted for a restart, run the playbook
          again with -e mysql_ha_restart_primary=true.
        quiet: true
      vars:
        __server_waiting: "{{ (__server_status.pending.keys() | list) + __server_status.missing_plugins }}"
      when: not __server_ours.stat.exists and (__server_adopted.stdout | from_json).answers

  always:
    - name: Configure | Remove the draft
      ansible.builtin.file:
        path: "{{ __server_draft }}"
        state: absent
      check_mode: false
      changed_when: false
      diff: false
