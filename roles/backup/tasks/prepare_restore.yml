---
# Entry point: makes this host able to restore, without any database host, and starts no service. It downloads what
# the recovery target needs from the off-site copy, unless the repository has it.
# Sets backup_restore_prepared: false only in check mode, if the software or the repository is not on the host yet.
- name: Prepare | Check the source of a copy
  ansible.builtin.assert:
    that:
      - backup_restore_from_cluster != '' and backup_restore_from_directory is match('/')
      - not (backup_restore_from_directory | normpath ~ '/').startswith(backup_directory | normpath ~ '/')
    fail_msg: >-
      To download another cluster's backups, set backup_restore_from_cluster, and backup_restore_from_directory to an
      absolute path outside {{ backup_directory }}. Nothing was changed.
    quiet: true
  when: backup_restore_from_remote != ''

- name: Prepare | Gather the operating system facts
  ansible.builtin.setup:
    gather_subset: [min, distribution, apparmor]
  when: >-
    ['os_family', 'distribution_version', 'apparmor'] | difference(ansible_facts.keys()) | length > 0

- name: Prepare | Load the variables of the operating system family
  ansible.builtin.include_vars: "{{ ansible_facts.os_family | basename | lower }}.yml"

- name: Prepare | Install and download
  vars:
    __backup_is_copy: "{{ backup_restore_from_directory != '' }}"
    __backup_from:
      cluster: "{{ backup_restore_from_cluster if __backup_is_copy else backup_cluster }}"
      directory: "{{ backup_restore_from_directory or backup_directory }}"
      remote: >-
        {{ '' if not __backup_downloads | default(true) else backup_restore_from_remote if __backup_is_copy else backup_offsite_remote }}
    __backup_has: "{{ __backup_probe.stdout_lines }}"
    __backup_credentials_line: "{{ __backup_has | select('match', 'credentials ') | first | default('') }}"
  block:
    # One task instead of the installation's twenty. The directory is the last thing that the installation creates.
    - name: Prepare | Find out what the host has
      ansible.builtin.shell:
        cmd: |
          PATH=$PATH:/usr/sbin
          has() { for name; do command -v "$name" >/dev/null || return; done; }
          has mysqld mysql && id {{ __backup_user }} >/dev/null &&
            test -d {{ backup_directory | quote }} && echo programs
          has rclone && echo rclone
          id {{ __backup_copier }} >/dev/null && echo uploader
          test -f {{ __backup_library }}/{{ __backup_package | replace('.', '/') }}/recalled.py && echo library
          test -f {{ (__backup_from.directory ~ '/repository.json') | quote }} && echo repository
          stat --dereference --format='credentials %U %a' {{ backup_offsite_config | quote }}
          true
      register: __backup_probe
      changed_when: false
      check_mode: false

    - name: Prepare | Install the packages, the library and the users
      ansible.builtin.include_tasks: "{{ __backup_step }}"
      loop: [install.yml, users.yml]
      loop_control:
        loop_var: __backup_step
      vars:
        __backup_without_cluster: true
      when: "'programs' not in __backup_has"

    - name: Prepare | Update the library
      ansible.builtin.include_role:
        name: lossless.mysql_ha.server
        tasks_from: library
      when: "'programs' in __backup_has"

    - name: Prepare | Install rclone and create the off-site user
      ansible.builtin.include_tasks: offsite_install.yml
      when:
        - __backup_from.remote != '' and ['rclone', 'uploader'] | difference(__backup_has) | length > 0
        - not ansible_check_mode

    - name: Prepare | Secure the remote's credentials
      ansible.builtin.include_tasks: offsite_credentials.yml
      when:
        - __backup_from.remote != '' and __backup_credentials_line != 'credentials ' ~ __backup_copier ~ ' 600'
        - not ansible_check_mode
        # A repository that is here can be restored without them.
        - __backup_credentials_line != '' or 'repository' not in __backup_has

    - name: Prepare | Download what the restore needs
      ansible.builtin.include_tasks: offsite_download.yml
      vars:
        __backup_credentials_owner: >-
          {{ (__backup_credentials_line.split()[1] | default('root')) if ansible_check_mode else __backup_copier }}
        __backup_download:
          scope: "{{ backup_offsite_bring_back }}"
          accept_existing: true
          mirror: "{{ __backup_is_copy }}"
          surviving_logs: "{{ not __backup_is_copy }}"
      when:
        - __backup_from.remote != ''
        - not ansible_check_mode or ['rclone', 'library'] | difference(__backup_has) | length == 0

    - name: Prepare | Report what check mode cannot predict
      ansible.builtin.debug:
        msg: >-
          NOT CHECKED: The backups would be downloaded from {{ __backup_from.remote }}. Which ones cannot be shown before
          {{ inventory_hostname }} has rclone and the collection's library.
      when:
        - ansible_check_mode and __backup_from.remote != '' and 'repository' not in __backup_has
        - "['rclone', 'library'] | difference(__backup_has) | length > 0"

    - name: Prepare | Install the encryption keys
      ansible.builtin.include_tasks: key.yml
      when: not ansible_check_mode or 'programs' in __backup_has

    - name: Prepare | Record whether a restore can be planned
      ansible.builtin.set_fact:
        backup_restore_prepared: >-
          {{ not ansible_check_mode or (['programs', 'repository'] | difference(__backup_has) | length == 0
             and not __backup_download_plan.changed | default(false)) }}
