---
# Off-site copies. A download must finish before the ownership transfer service (custody) initializes a repository in
# the empty directory.
- name: Off-site | Read the remote that is in use
  ansible.builtin.slurp:
    src: "{{ __backup_configuration }}/offsite.json"
  register: __backup_offsite_before
  failed_when: false

- name: Off-site | Refuse to upload unencrypted files to a new remote
  ansible.builtin.assert:
    that: >-
      not __backup_must_encrypt or not __backup_keys.unencrypted.values() | list is any
      or (__backup_offsite_before.content | default('e30=') | b64decode | from_json).remote | default('') == backup_offsite_remote
    fail_msg: >-
      {{ backup_directory }} has {{ __backup_keys.unencrypted.full_backups | length }} full backups and
      {{ __backup_keys.unencrypted.binlog_files }} binlog files from before the key, which would be uploaded unencrypted.
      Start a new repository with another mysql_ha_backup_directory, or leave backup_offsite_remote empty until
      retention has removed them. To upload them as they are, run this once with -e backup_offsite_allow_unencrypted=true.
    quiet: true

- name: Off-site | Install rclone and create the off-site user
  ansible.builtin.include_tasks: offsite_install.yml

- name: Off-site | Secure the remote's credentials
  ansible.builtin.include_tasks: offsite_credentials.yml
  when: not ansible_check_mode

- name: Off-site | Write the configuration
  ansible.builtin.template:
    src: offsite.json.j2
    dest: "{{ __backup_configuration }}/offsite.json"
    owner: "{{ __backup_copier }}"
    group: root
    mode: "0600"
  register: __backup_offsite_configured
  when: not ansible_check_mode

- name: Off-site | Check that the remote is reachable and holds no other cluster's backups
  ansible.builtin.command:
    argv:
      - runuser
      - --user={{ __backup_copier }}
      - --
      - env
      - PYTHONDONTWRITEBYTECODE=1
      - PYTHONPATH={{ __backup_library }}
      - "{{ backup_python }}"
      - -m
      - "{{ __backup_package }}.offsite.copy"
      - --check
      - --config={{ __backup_configuration }}/offsite.json
  changed_when: false
  when: not ansible_check_mode

- name: Off-site | Download the repository
  ansible.builtin.include_tasks: offsite_download.yml
  vars:
    __backup_from: "{{ {'cluster': backup_cluster, 'directory': backup_directory, 'remote': backup_offsite_remote} }}"
    __backup_download: "{{ {'scope': backup_offsite_bring_back} }}"
  when: backup_offsite_bring_back != '' and not ansible_check_mode

- name: Off-site | Finish an interrupted download
  ansible.builtin.include_tasks: offsite_hand_over.yml
  when: backup_offsite_bring_back == '' and not ansible_check_mode
