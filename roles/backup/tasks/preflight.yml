---
# Nothing is installed, written or started until all of these checks have passed.
- name: Preflight | Validate the variables
  ansible.builtin.assert:
    that: __backup_unclear | length == 0
    fail_msg: "{{ __backup_unclear | join(' ') }}"
    quiet: true
  vars:
    __backup_unclear: "{{ query('lossless.mysql_ha.unclear', 'backup') }}"

- name: Preflight | Validate the long-term retention
  ansible.builtin.assert:
    that: "[backup_keep_weekly, backup_keep_monthly, backup_keep_yearly] | map('int', -1) | min >= 0"
    fail_msg: >-
      backup_keep_weekly, backup_keep_monthly and backup_keep_yearly are numbers of backups. Set each to 0 or more.
      Nothing was changed.
    quiet: true

- name: Preflight | Check that the off-site copy can be verified
  ansible.builtin.assert:
    that: backup_offsite_verification_on_calendar == '' or __backup_can_verify_offsite
    fail_msg: >-
      backup_offsite_verification_on_calendar needs backup_offsite_remote and a schedule in backup_fulls. Set those, or
      leave it empty. Nothing was changed.
    quiet: true

# A restore, or a change of passwords, must not stop at uploads that were already running.
- name: Preflight | Require a key for off-site copies
  ansible.builtin.assert:
    that: backup_offsite_remote == '' or __backup_key_file != '' or not __backup_must_encrypt
    fail_msg: >-
      backup_offsite_remote is set without a key, so the rows would leave the site unencrypted and unsigned. Generate a
      key with openssl rand -base64 32, and put it into the vault as mysql_ha_backup_key. To upload them as they are, set
      backup_offsite_allow_unencrypted to true. The backup host was not changed, and running uploads continue.
    quiet: true

- name: Preflight | Require the password of the backup account
  ansible.builtin.assert:
    that: __backup_fulls | length == 0 or backup_full_password | length > 0
    fail_msg: >-
      mysql_ha_backup_password is not set. Store it in a vault; see docs/variables.md. Nothing can be restored without
      full backups; if you take them in another way, set backup_fulls=[]. Nothing was changed.
    quiet: true

- name: Preflight | Gather the operating system facts
  ansible.builtin.setup:
    gather_subset: [min, distribution, apparmor]
  when: >-
    ['os_family', 'distribution_version', 'apparmor'] | difference(ansible_facts.keys()) | length > 0

- name: Preflight | Check that the operating system is supported
  ansible.builtin.assert:
    that: ansible_facts.os_family in ['Debian', 'RedHat']
    fail_msg: >-
      {{ inventory_hostname }} runs {{ ansible_facts.distribution }}. This role supports Debian, Ubuntu and the RHEL
      family.
    quiet: true

- name: Preflight | Load the variables of the operating system family
  ansible.builtin.include_vars: "{{ ansible_facts.os_family | basename | lower }}.yml"

- name: Preflight | Check that the package source has the MySQL programs
  ansible.builtin.assert:
    that: >-
      backup_install_from != 'distribution' or ansible_facts.distribution != 'Debian'
      or not ansible_facts.distribution_major_version is match('^[0-9]+$')
      or __backup_used | difference(['mydumper', 'native']) | length == 0
    fail_msg: >-
      {{ ansible_facts.distribution }} {{ ansible_facts.distribution_major_version }} ships MariaDB, whose programs
      cannot back up MySQL. Set backup_install_from to mysql_repository or percona_repository, or to present if you
      installed the programs yourself. Nothing was changed.
    quiet: true

- name: Preflight | Read the repository's cluster name
  ansible.builtin.slurp:
    src: "{{ backup_directory }}/repository.json"
  register: __backup_repository
  failed_when: false

- name: Preflight | Refuse the repository of another cluster
  ansible.builtin.assert:
    that: (__backup_repository.content | b64decode | from_json).cluster == backup_cluster
    fail_msg: >-
      {{ backup_directory }} holds the backups of a cluster other than {{ backup_cluster }}. Give each cluster its own
      host and directory (mysql_ha_backup_directory). Nothing was changed.
    quiet: true
  when: __backup_repository.content is defined

- name: Preflight | Validate the calendar expressions
  ansible.builtin.command:
    argv: [systemd-analyze, calendar, "{{ __backup_item }}"]
  loop: >-
    {{ ([backup_retention_on_calendar] + [__backup_verification_calendar, backup_offsite_verification_on_calendar] | select | list
        + ([backup_offsite_on_calendar] | select | list if backup_offsite_remote else []) + (__backup_calendars.values() | list)) | unique }}
  loop_control:
    loop_var: __backup_item
  changed_when: false
  check_mode: false
