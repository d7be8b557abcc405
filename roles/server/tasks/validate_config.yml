---
# mysqld itself looks at the configuration before it is in place, and a server that was there before is asked what it
# would mean for it. The draft lies beside the file, where AppArmor lets mysqld read; its name does not end in .cnf.
- name: Configure | whether this collection has configured the server before
  ansible.builtin.stat:
    path: "{{ __server_config }}"
    get_checksum: false
  register: __server_ours

- name: Configure | what other option files say
  ansible.builtin.command:
    argv: [my_print_defaults, mysqld, server]
  register: __server_print_defaults
  changed_when: false
  failed_when: false
  check_mode: false

# mysqld passes over an option file that it may not read, or that anybody may write, and over all that this includes.
- name: Configure | what keeps mysqld from this collection's file
  ansible.builtin.command:
    argv: [runuser, -u, mysql, --, find, -L, "{{ __server_first_config }}", "{{ __server_config | dirname }}", -maxdepth, "0",
           "!", -readable, -o, -type, f, -perm, -o+w]
    chdir: /
  register: __server_passed_over
  changed_when: false
  # find fails where there is no such file, as with a MySQL that was installed by hand.
  failed_when: false
  check_mode: false

- name: Configure | mysqld would read it
  ansible.builtin.fail:
    msg: >-
      mysqld on {{ inventory_hostname }} passes over {{ __server_passed_over.stdout_lines | join(' and ') }}, and would start
      without this collection's settings. Let the user mysql read it, and only root write it (a file: 0644). Nothing was changed.
  when: __server_passed_over.stdout_lines | default([]) | length > 0

- name: Configure | a draft, and what comes of it
  block:
    - name: Configure | a draft
      ansible.builtin.template:
        src: lossless.cnf.j2
        dest: "{{ __server_draft }}"
        owner: root
        group: root
        mode: "0644"
      check_mode: false
      changed_when: false
      diff: false

    - name: Configure | what mysqld says of it
      ansible.builtin.command:
        argv: >-
          {{ [__server_mysqld, '--defaults-file=' ~ __server_draft, '--defaults-group-suffix=_lossless', '--user=mysql',
              '--validate-config']
             + __server_print_defaults.stdout_lines | select('match', __server_installation_options) }}
      register: __server_validated
      changed_when: false
      failed_when: false
      check_mode: false

    - name: Configure | mysqld knows all of it
      ansible.builtin.assert:
        that: __server_validated.rc == 0
        fail_msg: >-
          mysqld {{ __server_version }} on {{ inventory_hostname }} would not start with this configuration, and nothing was
          changed: {{ __server_errors | default(__server_said[:5], true) | join(' ') }}
          Options of your own are in server_settings.
        quiet: true
      vars:
        __server_said: "{{ __server_validated.stderr_lines + __server_validated.stdout_lines }}"
        __server_errors: >-
          {{ __server_said | select('search', 'ERROR') | map('regex_replace', '^.*[[]Server[]] ', '')
             | reject('search', 'Aborting') | list }}

    - name: Configure | what mysqld does not see in it
      ansible.builtin.command:
        argv: >-
          {{ [server_python, '-m', __server_package ~ '.server.obstacles', '--config', __server_config, '--draft', __server_draft]
             + (['--included'] if __server_is_included | bool else []) }}
      environment:
        PYTHONPATH: "{{ __server_library }}"
      register: __server_obstacles
      changed_when: false
      check_mode: false
      # A dry run has left the library of an earlier version in its place.
      failed_when: __server_obstacles.rc != 0 and not (ansible_check_mode and 'No module named' in __server_obstacles.stderr)

    - name: Configure | the server would start, with its data and its logs
      ansible.builtin.assert:
        that: __server_in_the_way | length == 0
        fail_msg: "MySQL on {{ inventory_hostname }}: {{ __server_in_the_way | join(' ') }} Nothing was changed."
        quiet: true
      vars:
        __server_in_the_way: "{{ __server_obstacles.stdout | default('[]', true) | from_json }}"

    - name: Configure | what it would mean for a server that was there before
      ansible.builtin.include_tasks: status.yml
      vars:
        __server_status_of: "{{ __server_draft }}"
      when: not __server_ours.stat.exists and (__server_adopted.stdout | from_json).answers

    - name: Configure | a server that applications write on is not left with a restart ahead
      ansible.builtin.assert:
        that: not __server_status.restart or not __server_status.serving or server_restart_primary | bool
        fail_msg: >-
          Applications write on {{ inventory_hostname }}, and it needs a restart to become a member, for
          {{ __server_waiting[:4] | join(', ') }}{{ ' and ' ~ (__server_waiting | length - 4) ~ ' more' if __server_waiting | length > 4
          else '' }}. Nothing was
          changed. When they may be interrupted for the length of a restart, run again with mysql_ha_restart_primary=true.
        quiet: true
      vars:
        __server_waiting: "{{ (__server_status.pending.keys() | list) + __server_status.missing_plugins }}"
      when: not __server_ours.stat.exists and (__server_adopted.stdout | from_json).answers

  always:
    - name: Configure | the draft is gone
      ansible.builtin.file:
        path: "{{ __server_draft }}"
        state: absent
      check_mode: false
      changed_when: false
      diff: false
