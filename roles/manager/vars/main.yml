---
__manager_unit: lossless-mysql-ha-manager
__manager_user: lossless-mysql-ha
__manager_config: /etc/lossless-mysql-ha/manager.json
__manager_tls: /etc/lossless-mysql-ha/manager-tls
__manager_library: /usr/lib/lossless-mysql-ha
__manager_package: ansible_collections.lossless.mysql_ha.plugins.module_utils.manager
__manager_state: /var/lib/lossless-mysql-ha-manager
__manager_socket: /run/lossless-mysql-ha-manager/manager.sock
__manager_journal_parent: /var/lib/lossless-mysql-ha
__manager_owns_registrations: "{{ __manager_host.commands.owners.stdout.split() | difference([__manager_user]) | length == 0 }}"
__manager_restarts_for:
  - "{{ __manager_library }}/**/*.py"
  - "{{ __manager_config }}"
  - "{{ __manager_config | dirname }}/backup-host.*.json"
  - /etc/systemd/system/{{ __manager_unit }}.service

# Prints the responses of /health and /api/clusters, and fails unless the manager is healthy.
__manager_query:
  - env
  - PYTHONDONTWRITEBYTECODE=1
  - "PYTHONPATH={{ __manager_library }}"
  - "{{ manager_python }}"
  - -c
  - >-
    import json; from {{ __manager_package }}.ui.client import Client;
    print(json.dumps([Client().get('health'), Client().get('api', 'clusters')]))

# A manager that preflight.yml found healthy and up to date, and whose files this run has not changed, is left running.
# It is verified by the responses that were read then.
__manager_responses: "{{ __manager_host.commands.responses.stdout | default('[]', true) | from_json }}"
__manager_is_settled: >-
  {{ __manager_host.commands.responses.rc == 0 and __manager_host.units[__manager_unit].values() is all
     and __manager_responses[0].started_at | default(0) | float >= __manager_host.last_change
     and __manager_responses[1].clusters | rejectattr('updated_at') | list | length == 0
     and __manager_written is not changed and __manager_copied is not changed and __manager_owns_registrations
     and __manager_host.library == lookup('lossless.mysql_ha.library_archive', digest=true) }}

# The clusters, with defaults for the keys that they omit.
__manager_base: >-
  {{ {'user': manager_user, 'password': manager_password, 'ca': manager_ca_cert,
      'failure_timeout': lookup('lossless.mysql_ha.value', 'mysql_ha_failure_timeout'),
      'replication': {'user_prefix': manager_replication_user_prefix, 'password': manager_replication_password,
                      'ca': manager_replication_ca}} }}
__manager_whole: >-
  {%- set found = [] -%}
  {%- set defaults = lookup('lossless.mysql_ha.value', 'manager_cluster_defaults') -%}
  {%- for cluster in lookup('lossless.mysql_ha.value', 'manager_clusters') -%}
  {%- set _ = found.append(__manager_base | combine(defaults, cluster, recursive=true)) -%}
  {%- endfor -%}
  {{ found }}

# The registration of each cluster's first backup host, by cluster. A loopback URL is of no use on another host.
__manager_backup_hosts: >-
  {%- set found = {} -%}
  {%- for each in __manager_registrations.results | default([]) | selectattr('content', 'defined') | reverse -%}
  {%- set entry = each.content | b64decode | from_json -%}
  {%- set elsewhere = each.__manager_item != inventory_hostname and entry.url is match('https://(127[.]|localhost:|.::1.:)') -%}
  {%- set _ = found.update({entry.cluster: {'cluster': entry.cluster} if elsewhere else entry}) -%}
  {%- endfor -%}
  {{ found }}
