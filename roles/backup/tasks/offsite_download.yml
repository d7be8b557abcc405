---
# Variables: __backup_from (cluster, directory and remote) and __backup_download; see restore/download.py.
- name: Off-site | Download from the off-site copy
  vars:
    __backup_lent: "{{ __backup_configuration }}/offsite-bring.conf"
    __backup_request: >-
      {{ __backup_from | combine({'bandwidth': backup_offsite_bandwidth | int, 'download': __backup_download}) }}
    __backup_program:
      - env
      - PYTHONDONTWRITEBYTECODE=1
      - PYTHONPATH={{ __backup_library }}
      - "{{ backup_python }}"
      - -m
      - "{{ __backup_package | replace('.backup', '.restore') }}.download"
    __backup_planned: "{{ __backup_download_plan.stdout | from_json }}"
    __backup_is_mirror: "{{ __backup_download.mirror | default(false) }}"
  block:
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
