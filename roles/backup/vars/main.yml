---
# Three users share the repository: writer, reader and retention. The writer's group has the writer's name.
__backup_user: lossless-mysql-backup
__backup_reader: lossless-mysql-backup-read
__backup_remover: lossless-mysql-backup-remove
# With off-site copies, a fourth user reads the repository and holds the remote's credentials.
__backup_copier: lossless-mysql-backup-offsite
__backup_configuration: /etc/lossless-mysql-ha/backup
__backup_library: /usr/lib/lossless-mysql-ha
__backup_package: ansible_collections.lossless.mysql_ha.plugins.module_utils.backup
__backup_key_file: "{{ lookup('lossless.mysql_ha.value', 'backup_key_file') }}"

# Parsed values: with -e and in an INI inventory, lists are strings.
__backup_fulls: "{{ lookup('lossless.mysql_ha.value', 'backup_fulls') }}"
__backup_members: "{{ lookup('lossless.mysql_ha.value', 'backup_members') }}"
__backup_calendars: "{{ __backup_fulls | items2dict(key_name='name', value_name='on_calendar') }}"

# The content of each configuration file, by name.
__backup_files: >-
  {{ {'stream': __backup_stream_file, 'catalogue': __backup_catalogue_file, 'removal': __backup_removal_file}
     | combine(__backup_full_files)
     | combine({'verification': __backup_verification_file} if __backup_is_verified or __backup_can_verify_offsite else {}) }}
# The owner of each file, by name. The retention user gets no credentials and no key; the reader gets only the token.
__backup_owners: "{{ {'catalogue': __backup_reader, 'removal': __backup_remover} }}"
# The commands that validate the files.
__backup_check: >-
  /usr/bin/env PYTHONDONTWRITEBYTECODE=1 PYTHONPATH={{ __backup_library }} {{ backup_python }} -m {{ __backup_package }}
__backup_checks:
  stream: "{{ __backup_check }}.stream.service --check --config %s"
  full: "{{ __backup_check }}.full.service --check --config %s"
  verification: "{{ __backup_check | replace(__backup_package, __backup_verification_package) }}.service --check --config %s"
__backup_verification_package: "{{ __backup_package | replace('.backup', '.verification') }}"
__backup_is_verified: "{{ backup_verification_on_calendar != '' and __backup_fulls | length > 0 }}"
__backup_must_encrypt: "{{ not (backup_offsite_allow_unencrypted | bool or __backup_continues | default(false)) }}"
__backup_can_verify_offsite: "{{ backup_offsite_remote != '' and __backup_fulls | length > 0 }}"
__backup_verification_follows: "{{ backup_verification_on_calendar == 'after_backup' }}"
__backup_verification_calendar: "{{ '*-*-* 03:40:00' if __backup_verification_follows else backup_verification_on_calendar }}"
__backup_stream_file: >-
  {{ {'cluster': backup_cluster,
      'directory': backup_directory,
      'members': __backup_sources,
      'user': backup_stream_user,
      'password': backup_stream_password,
      'ca': backup_ca_cert,
      'server_id': __backup_server_id | int,
      'compress': backup_compress | bool,
      'key_file': __backup_key_file,
      'engine': backup_stream_engine} }}
__backup_removal_file: >-
  {{ {'cluster': backup_cluster,
      'directory': backup_directory,
      'promise_days': lookup('lossless.mysql_ha.value', 'backup_promise_days') | float,
      'keep_days': lookup('lossless.mysql_ha.value', 'backup_keep_days') | float,
      'keep_fulls': backup_keep_fulls | int,
      'keep_weekly': backup_keep_weekly | int,
      'keep_monthly': backup_keep_monthly | int,
      'keep_yearly': backup_keep_yearly | int} }}
__backup_catalogue_file: >-
  {{ __backup_removal_file | combine({'listen_address': backup_listen_address, 'listen_port': backup_listen_port | int,
     'allow_unencrypted_offsite': backup_offsite_allow_unencrypted | bool,
     'token': backup_token, 'https': __backup_https if backup_https_port | int else {}}) }}
__backup_https: >-
  {{ {'address': backup_https_address,
      'port': backup_https_port | int,
      'certificate': __backup_configuration ~ '/catalogue-cert.pem',
      'key': __backup_configuration ~ '/catalogue-key.pem',
      'token_file': __backup_configuration ~ '/catalogue.token'} }}
__backup_https_host: >-
  {{ lookup('lossless.mysql_ha.value', 'mysql_ha_address') if backup_https_address in ['', '0.0.0.0', '::'] else backup_https_address }}
__backup_https_url: >-
  {{ 'https://' ~ ('[' ~ __backup_https_host ~ ']' if ':' in __backup_https_host else __backup_https_host) ~ ':' ~ backup_https_port | int
     if backup_https_port | int else '' }}
__backup_serves_catalogue: "{{ backup_token != '' or backup_https_port | int > 0 }}"
__backup_full_files: >-
  {%- set found = {} -%}
  {%- for full in __backup_fulls -%}
  {%- set own = full | dict2items | rejectattr('key', 'in', ['name', 'on_calendar']) | items2dict -%}
  {%- set _ = found.update({'full-' ~ full.name: {
        'schedule': full.name, 'cluster': backup_cluster, 'directory': backup_directory, 'members': __backup_members,
        'user': backup_full_user, 'password': backup_full_password, 'ca': backup_ca_cert,
        'compress': backup_compress | bool, 'key_file': __backup_key_file} | combine(own)}) -%}
  {%- endfor -%}
  {{ found }}
__backup_verification_file: >-
  {{ {'cluster': backup_cluster,
      'directory': backup_directory,
      'into': backup_verification_into,
      'members': __backup_members,
      'user': backup_full_user,
      'password': backup_full_password,
      'replication_user': backup_stream_user,
      'replication_password': backup_stream_password,
      'ca': backup_ca_cert,
      'server_id': __backup_server_id | int + 65536,
      'key_file': __backup_key_file,
      'include': backup_verification_include,
      'exclude': backup_verification_exclude,
      'assertions': backup_verification_assertions,
      'limits': lookup('lossless.mysql_ha.value', 'backup_verification_limits'),
      'compare_with': backup_verification_compare_with,
      'report_directory': backup_verification_into | dirname ~ '/reports'} }}

# The binlog archiver connects to the members as a replica does.
__backup_sources: >-
  {%- set found = [] -%}
  {%- for each in __backup_members -%}
  {%- set _ = found.append({'name': each.name, 'host': each.host, 'port': each.replication_port | default(3306) | int}) -%}
  {%- endfor -%}
  {{ found }}
# A server_id that no member has: the members' ids are derived from IPv4 addresses and stay below this value.
__backup_server_id: "{{ 4294000000 + (backup_cluster | hash('sha1'))[:4] | int(base=16) }}"
__backup_units: /etc/systemd/system
# The backup methods and the archiver engine whose programs are installed, unless a schedule names its own. Every restore needs mysqld and the mysql
# client, which come with clone and mysqldump.
__backup_used: >-
  {{ (__backup_fulls | rejectattr('program', 'defined') | map(attribute='method', default='clone') | list
      + [backup_stream_engine, 'clone', 'mysqldump']) | unique }}
__backup_needed: >-
  {{ __backup_used | map('extract', __backup_program_packages[backup_install_from]) | select('defined') | flatten }}
# The names of the files that this run changed.
__backup_changed: >-
  {{ (__backup_written.results + __backup_configured.results) | select('changed') | map(attribute='__backup_item') | list }}
# The problems that would prevent each full backup now.
__backup_against: >-
  {%- set found = [] -%}
  {%- for each in __backup_foreseen.results if each.rc | default(0) -%}
  {%- set _ = found.append('The full backup ' ~ each.__backup_item ~ ' cannot run now: ' ~ each.stderr) -%}
  {%- endfor -%}
  {{ found }}
__backup_check_output: /run/lossless-mysql-ha-full-check.log
__backup_oldest_rclone: "1.60"
__backup_programs: "{{ __backup_needed | difference(['mydumper']) }}"
__backup_changes_series: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_upgrade_series') != '' }}"
# Custom tasks for a release of the same series were written for database hosts only.
__backup_upgrade_tasks: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_upgrade_tasks') if __backup_changes_series else '' }}"
