---
# Every variable is described in meta/argument_specs.yml. The mysql_ha_* variables are shared by all roles and playbooks
# of the collection; set them in group_vars to configure this role.

# --- cluster and binlog archiving ---
backup_cluster: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_cluster') }}"
backup_members: "{{ query('lossless.mysql_ha.members') }}"
backup_stream_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_stream_user') }}"
backup_stream_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_stream_password') }}"
backup_stream_engine: native
backup_ca_cert: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_ca_cert') }}"

# --- scheduled full backups ---
backup_fulls:
  - name: clone
    on_calendar: "*-*-* 01:10:00"
backup_full_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_backup_user') }}"
backup_full_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_backup_password', optional=true) }}"

# --- storage and retention ---
backup_directory: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_backup_directory') }}"
backup_compress: true
backup_key_file: ""
backup_promise_days: 15
backup_keep_days: "{{ lookup('lossless.mysql_ha.value', 'backup_promise_days') }}"
backup_keep_fulls: 2
backup_keep_weekly: 0
backup_keep_monthly: 0
backup_keep_yearly: 0
backup_retention_on_calendar: "*-*-* 05:10:00"

# --- restore verification ---
backup_verification_on_calendar: after_backup
backup_verification_compare_with: primary
backup_verification_limits: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_limits') }}"
backup_verification_into: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_into') | dirname }}/verification"
backup_verification_include: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_include') }}"
backup_verification_exclude: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_exclude') }}"
backup_verification_assertions: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_assertions') }}"

# --- the catalogue service, for managers ---
backup_https_address: "{{ '' if backup_listen_address == '127.0.0.1' else backup_listen_address }}"
backup_https_port: 8308
backup_listen_address: 127.0.0.1
backup_listen_port: 8307
backup_token: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_backup_token') }}"

# --- off-site copies ---
backup_offsite_remote: ""
backup_offsite_config: /etc/lossless-mysql-ha/backup/rclone.conf
backup_offsite_on_calendar: "*:0/15"
backup_offsite_bandwidth: 0
backup_offsite_rpo: 300
backup_offsite_bring_back: ""
backup_offsite_accept_partial: false
backup_offsite_allow_unencrypted: false
backup_offsite_verification_on_calendar: ""

# --- the source of a copy of another cluster, for the entry point prepare_restore ---
backup_restore_from_cluster: ""
backup_restore_from_remote: ""
backup_restore_from_directory: ""

# --- the host ---
# The __backup_ variables come from vars/<OS family>.yml, which is loaded after argument validation.
backup_packages: "{{ __backup_packages | default([]) }}"
backup_python: "{{ __backup_python | default('/usr/bin/python3') }}"
backup_install_from: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_install_from') }}"
