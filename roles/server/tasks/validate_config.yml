---
# Validates a draft of the option file with mysqld before it is installed, and checks its effect on an existing server.
# The draft is written next to the option file, where AppArmor lets mysqld read it; its name does not end in .cnf.
- name: Configure | Fail if mysqld would ignore the collection's option file
  ansible.builtin.fail:
    msg: >-
      mysqld on {{ inventory_hostname }} ignores {{ __server_host.commands.ignored_files.stdout.splitlines() | join(' and ') }},
      and would start without the collection's settings. Make it readable by the user mysql and writable only by root
      (mode 0644 for a file). Nothing was changed.
  when: __server_host.commands.ignored_files.stdout != ''

- name: Configure | Test a draft of the option file
  lossless.mysql_ha.mysql_host_info:
    drafts: "{{ {__server_draft: lookup('ansible.builtin.template', 'lossless.cnf.j2')} }}"
    commands:
      validate: >-
        {{ [__server_mysqld, '--defaults-file=' ~ __server_draft, '--defaults-group-suffix=_lossless', '--user=mysql',
            '--validate-config']
           + __server_print_defaults.stdout.splitlines() | select('match', __server_installation_options) }}
      precheck: >-
        {{ __server_run_module + [__server_package ~ '.server.config_precheck', '--config', __server_config, '--draft', __server_draft]
           + (['--included'] if __server_is_included | bool else []) }}
      status: "{{ __server_status_command + ['--config', __server_draft] if __server_is_adopted else ['true'] }}"
  register: __server_drafted
  # In check mode, the library of an earlier version may still be installed.
  failed_when: >-
    __server_drafted is failed
    or __server_drafted.commands.validate.rc == 0
       and __server_drafted.commands.values() | selectattr('rc') | list | length > 0
       and not (ansible_check_mode and 'No module named' in __server_drafted.commands.precheck.stderr)

- name: Configure | Check that mysqld accepts the draft
  ansible.builtin.assert:
    that: __server_validated.rc == 0
    fail_msg: >-
      mysqld {{ __server_version }} on {{ inventory_hostname }} would not start with this configuration, and nothing
      was changed: {{ __server_errors | default(__server_said[:5], true) | join(' ') }} Check your options in
      server_settings.
    quiet: true
  vars:
    __server_validated: "{{ __server_drafted.commands.validate }}"
    __server_said: "{{ __server_validated.stderr.splitlines() + __server_validated.stdout.splitlines() }}"
    __server_errors: >-
      {{ __server_said | select('search', 'ERROR') | map('regex_replace', '^.*[[]Server[]] ', '')
         | reject('search', 'Aborting') | list }}

- name: Configure | Check that the server would start with its existing data and logs
  ansible.builtin.assert:
    that: __server_in_the_way | length == 0
    fail_msg: "MySQL on {{ inventory_hostname }}: {{ __server_in_the_way | join(' ') }} Nothing was changed."
    quiet: true
  vars:
    __server_in_the_way: "{{ __server_drafted.commands.precheck.stdout | default('[]', true) | from_json }}"

- name: Configure | Refuse a pending restart on a server that takes application writes
  ansible.builtin.assert:
    that: not __server_existing.restart or not __server_existing.serving or server_restart_primary | bool
    fail_msg: >-
      {{ inventory_hostname }} takes application writes, and needs a restart to become a member, for {{
      __server_waiting[:4] | join(', ') }}{{ ' and ' ~ (__server_waiting | length - 4) ~ ' more' if __server_waiting
      | length > 4 else '' }}. Nothing was changed. When writes may be interrupted for a restart, run the playbook
      again with -e mysql_ha_restart_primary=true.
    quiet: true
  vars:
    __server_existing: "{{ __server_drafted.commands.status.stdout | from_json }}"
    __server_waiting: "{{ (__server_existing.pending.keys() | list) + __server_existing.missing_plugins }}"
  when: __server_is_adopted
