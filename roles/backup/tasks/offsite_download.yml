---
# Variables: __backup_from (cluster, directory and remote) and __backup_download; see restore/download.py.
- name: Off-site | Download from the off-site copy
  vars:
    __backup_lent: "{{ __backup_configuration }}/offsite-bring.conf"
    __backup_target: >-
      {{ {'until': lookup('lossless.mysql_ha.value', 'mysql_ha_restore_until'),
          'through': lookup('lossless.mysql_ha.value', 'mysql_ha_restore_through'),
          'before': lookup('lossless.mysql_ha.value', 'mysql_ha_restore_before'),
          'without': lookup('lossless.mysql_ha.value', 'mysql_ha_restore_without'),
          'backup': lookup('lossless.mysql_ha.value', 'mysql_ha_restore_backup'),
          'timeline': lookup('lossless.mysql_ha.value', 'mysql_ha_restore_timeline') | int} }}
    __backup_request: >-
      {{ __backup_from | combine({'bandwidth': lookup('lossless.mysql_ha.value', 'backup_offsite_bandwidth') | int,
                                  'download': __backup_target | combine(__backup_download),
         'public_keys': __backup_trusted.public_keys | default({}), 'accept_partial': backup_offsite_accept_partial | bool}) }}
    __backup_program:
      - env
      - PYTHONDONTWRITEBYTECODE=1
      - PYTHONPATH={{ __backup_library }}
      - "{{ backup_python }}"
      - -m
      - "{{ __backup_package | replace('.backup', '.restore') }}.download"
    __backup_planned: "{{ __backup_download_plan.stdout | default('{}', true) | from_json }}"
    __backup_is_mirror: "{{ __backup_download.mirror | default(false) }}"
  block:
    # The download verifies signatures with these, and never gets a key that can decrypt.
    - name: Off-site | Derive the public keys
      lossless.mysql_ha.mysql_backup_key:
        directory: "{{ backup_directory }}"
        key_file: "{{ __backup_key_file }}"
        key: "{{ omit if __backup_download.only_add | default(false) else lookup('lossless.mysql_ha.value', 'mysql_ha_backup_key') or omit }}"
        old_keys: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_backup_old_keys') }}"
        owner: "{{ 'root' if ansible_check_mode else __backup_user }}"
      vars:
        ansible_python_interpreter: "{{ backup_python }}"
      register: __backup_trusted
      check_mode: true
      changed_when: false
      diff: false
      when: __backup_key_file != ''

    # The rclone configuration can name commands, so rclone runs as that file's owner.
    - name: Off-site | Find out what must be downloaded
      ansible.builtin.command:
        argv: "{{ ['runuser', '--user=' ~ __backup_credentials_owner | default(__backup_copier), '--'] + __backup_program + ['--dry-run'] }}"
        stdin: "{{ __backup_request | combine({'rclone_config': backup_offsite_config}) | to_json }}"
        chdir: /
      register: __backup_download_plan
      changed_when: ansible_check_mode and __backup_download_plan.rc == 0 and __backup_planned.changed
      failed_when: false
      check_mode: false

    - name: Off-site | Stop if the download is impossible
      ansible.builtin.assert:
        that: __backup_download_plan.rc == 0
        fail_msg: "Cannot download the off-site copy: {{ __backup_download_plan.stderr | default('') or __backup_download_plan.msg }}"
        quiet: true

    - name: Off-site | Show why the off-site copy cannot add anything
      ansible.builtin.debug:
        msg: "Continuing with the local repository alone. The off-site copy: {{ __backup_planned.unavailable }}"
      when: __backup_planned.unavailable is defined

    - name: Off-site | Show what is to be downloaded
      ansible.builtin.debug:
        msg: >-
          To download from {{ __backup_from.remote }} into {{ __backup_from.directory }}: {{ __backup_planned.size |
          human_readable }}, with the full backups {{ __backup_planned.fulls | join(', ') or '(none)' }} and
          {{ __backup_planned.files }} closed binlog files.{{ ' The repository there has no full backup, and is replaced.'
          if __backup_planned.replaces | default(false) else '' }}
      when: __backup_planned.changed  # noqa: no-handler - a field of the plan, not a task result

    - name: Off-site | Run the download with temporary credentials
      ansible.builtin.include_tasks: offsite_download_run.yml
      when: __backup_planned.changed and not ansible_check_mode

    - name: Off-site | Share the repository
      ansible.builtin.include_tasks: offsite_hand_over.yml
      when: not __backup_is_mirror and not ansible_check_mode
