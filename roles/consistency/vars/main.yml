---
__consistency_unit: lossless-mysql-ha-consistency
__consistency_user: lossless-mysql-consistency
__consistency_directory: /etc/lossless-mysql-ha/consistency
__consistency_library: /usr/lib/lossless-mysql-ha
__consistency_package: ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency
__consistency_state: /var/lib/lossless-mysql-ha-consistency

# Parsed values: with -e and in an INI inventory, lists and mappings are strings.
__consistency_runs: "{{ lookup('lossless.mysql_ha.value', 'consistency_runs') }}"
__consistency_limits: "{{ lookup('lossless.mysql_ha.value', 'consistency_limits') }}"

# The configuration of each run, by name. A run's own keys take precedence; limits are merged key by key.
__consistency_base: >-
  {{ {'cluster': consistency_cluster,
      'members': lookup('lossless.mysql_ha.value', 'consistency_members'),
      'user': consistency_user,
      'password': consistency_password,
      'ca': consistency_ca_cert,
      'include': lookup('lossless.mysql_ha.value', 'consistency_include'),
      'exclude': lookup('lossless.mysql_ha.value', 'consistency_exclude'),
      'time_column': consistency_time_column,
      'reveal': consistency_reveal | bool,
      'limits': __consistency_limits,
      'state_directory': __consistency_state ~ '/state',
      'report_directory': consistency_report_directory,
      'metrics_directory': consistency_metrics_directory,
      'keep': consistency_keep | int} }}
__consistency_files: >-
  {%- set found = {} -%}
  {%- for run in __consistency_runs -%}
  {%- set own = run | dict2items | rejectattr('key', 'in', ['name', 'on_calendar']) | items2dict -%}
  {%- set asserted = {'assertions': lookup('lossless.mysql_ha.value', 'consistency_assertions')}
        if 'business' in run.modes else {} -%}
  {%- set admin = {'admin_user': consistency_admin_user, 'admin_password': consistency_admin_password}
        if 'snapshot' in run.modes else {} -%}
  {%- set whole = __consistency_base | combine({'run': run.name}, asserted, admin, own,
        {'limits': __consistency_limits | combine(run.limits | default({}))}) -%}
  {%- set _ = found.update({run.name: whole}) -%}
  {%- endfor -%}
  {{ found }}
# The installed configurations (read by check.yml) without their secrets, by file name.
__consistency_installed: >-
  {%- set found = {} -%}
  {%- for each in __consistency_read.results -%}
  {%- set said = each.content | b64decode | from_json -%}
  {%- set _ = found.update({each.source | basename | splitext | first: {
        'cluster': said.cluster | default(''), 'metrics_directory': said.metrics_directory | default('')}}) -%}
  {%- endfor -%}
  {{ found }}
# Maps run name to cluster name for installed runs whose cluster is neither this one nor that of a listed run.
__consistency_others: >-
  {%- set ours = [consistency_cluster]
        + (__consistency_runs | selectattr('cluster', 'defined') | map(attribute='cluster') | list) -%}
  {%- set found = {} -%}
  {%- for name, said in __consistency_installed.items() if said.cluster not in ours -%}
  {%- set _ = found.update({name: said.cluster}) -%}
  {%- endfor -%}
  {{ found }}
__consistency_left: >-
  {{ __consistency_installed | dict2items | rejectattr('key', 'in', __consistency_others) | items2dict
     | lossless.mysql_ha.stale_metrics(desired=__consistency_files) }}
__consistency_calendars: "{{ __consistency_runs | items2dict(key_name='name', value_name='on_calendar') }}"
