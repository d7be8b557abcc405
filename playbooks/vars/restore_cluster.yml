---
# Values that the plays of restore_cluster.yml share.
restore_cluster_name: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_cluster') }}"
restore_is_group: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_innodb_cluster', host=restore_hosts | first) }}"
restore_hosts: "{{ query('lossless.mysql_ha.hosts', 'database') }}"
restore_lost: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_lost') }}"
restore_witness_hosts: >-
  {{ query('lossless.mysql_ha.hosts', 'witness', optional=true, skippable=true, topology='semi_sync')
     | reject('in', restore_lost + restore_hosts) | list }}
restore_own_backup_hosts: "{{ query('lossless.mysql_ha.hosts', 'backup', optional=true) }}"

# The host with the repository, and the cluster that the repository belongs to.
restore_source: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_from') or restore_own_backup_hosts | first | default('') }}"
restore_source_cluster: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_from_cluster') or restore_cluster_name }}"
restore_is_migration: false
restore_is_copy: "{{ restore_source_cluster != restore_cluster_name }}"
restore_own_repository: "{{ backup_directory | default('', true) or lookup('lossless.mysql_ha.value', 'mysql_ha_backup_directory') }}"
restore_into: >-
  {{ [lookup('lossless.mysql_ha.value', 'mysql_ha_restore_into', host=restore_source) | dirname,
      ('migration-' if restore_is_migration else 'cluster-') ~ restore_cluster_name | urlencode | replace('/', '%2F')] | path_join }}

# The results of earlier steps.
restore_plan: "{{ hostvars[restore_source].restore_planned }}"
restore_checkpoint: "{{ hostvars[restore_hosts | first].restore_seeded.checkpoint | default(restore_plan.checkpoint) }}"
restore_seeds: "{{ restore_plan.checkpoint.phase == 'started' }}"
restore_registers: "{{ restore_plan.checkpoint.phase in ['started', 'seeded'] }}"
restore_timeline: >-
  {{ restore_own_backup_hosts | map('extract', hostvars) | selectattr('restore_branched.timeline', 'defined')
     | map(attribute='restore_branched.timeline') | max | default(1) }}
restore_inspections: >-
  {%- set found = [] -%}
  {%- for host in restore_hosts -%}
  {%- set gets_keyring = lookup('lossless.mysql_ha.value', 'mysql_ha_keyring', host=host) == 'file' -%}
  {%- set _ = found.append(hostvars[host].restore_inspected.host | combine({'keyring': true} if gets_keyring else {})) -%}
  {%- endfor -%}
  {{ found }}

# Each task names its defaults. Before ansible-core 2.19, those of a play are evaluated for all of its tasks.
restore_module_defaults:
  cluster: "{{ restore_cluster_name }}"
  source_cluster: "{{ restore_source_cluster }}"
  into: "{{ restore_into }}"
  directory: "{{ hostvars[restore_source].restore_repository }}"
  key_file: "{{ hostvars[restore_source].restore_key_file or omit }}"
  compress: "{{ hostvars[restore_source].backup_compress | default(true) }}"
  tls_directory: "{{ restore_into }}.tls"
  port: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_seed_port') }}"
  until: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_until') or omit }}"
  through: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_through') or omit }}"
  before: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_before') or omit }}"
  without: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_without') }}"
  backup: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_backup') or omit }}"
  timeline: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_timeline') }}"
  replay: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_restore_replay') }}"
  lost: "{{ restore_lost }}"

# For a task that is delegated to restore_log_host, which is a database host or a witness host.
restore_log_host_defaults: >-
  {{ hostvars[restore_log_host].restore_host_paths | default({'name': restore_log_host, 'host': restore_log_host}) }}
restore_logs: "{{ restore_scanned.results | default([]) | selectattr('logs', 'defined') | map(attribute='logs') | flatten }}"

# These need the variables of the role server.
restore_member_defaults:
  name: "{{ inventory_hostname }}"
  host: "{{ server_address }}"
  port: "{{ server_port }}"
  datadir: "{{ __server_datadir }}"
  socket: "{{ server_socket }}"
  option_file: "{{ __server_first_config }}"
restore_accounts: "{{ __server_accounts | map('combine', {'host': server_account_host}) | list }}"
