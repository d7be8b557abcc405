---
# Every variable is described in meta/argument_specs.yml. The mysql_ha_* variables are shared by all roles and playbooks
# of the collection; set them in group_vars to configure this role.

# --- cluster and accounts ---
consistency_cluster: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_cluster') }}"
consistency_members: "{{ query('lossless.mysql_ha.members') }}"
consistency_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_reconcile_user') }}"
consistency_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_reconcile_password') }}"
# Only for runs in snapshot mode, which may briefly block commits and stop an applier.
consistency_admin_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_user') }}"
consistency_admin_password: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_admin_password', optional=true) }}"
consistency_ca_cert: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_ca_cert') }}"

# --- schedules, and defaults for the runs ---
consistency_runs: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_runs') }}"
consistency_include: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_include') }}"
consistency_exclude: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_exclude') }}"
consistency_time_column: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_time_column') }}"
consistency_assertions: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_assertions') }}"
consistency_reveal: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_reveal') }}"
consistency_limits: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_limits') }}"

# --- reports and metrics ---
consistency_report_directory: /var/lib/lossless-mysql-ha-consistency/reports
consistency_keep: 50
consistency_metrics_directory: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_consistency_metrics_directory') }}"

# --- the host ---
# The __consistency_ variables come from vars/<OS family>.yml, which is loaded after argument validation.
consistency_packages: "{{ __consistency_packages | default([]) }}"
consistency_python: "{{ __consistency_python | default('/usr/bin/python3') }}"
