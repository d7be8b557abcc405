---
__haproxy_config_directory: /etc/lossless-mysql-ha/haproxy
# Below HAProxy's own directory, where the SELinux policy lets it create sockets.
__haproxy_run_directory: /var/lib/haproxy/lossless-mysql-ha
__haproxy_control_script: /usr/lib/lossless-mysql-ha-haproxy/control.py
__haproxy_control: /usr/local/bin/mysql-ha-haproxy

# The Python 3.6 of RHEL 8 is too old. Facts may be missing while the arguments are validated.
__haproxy_is_rhel8: >-
  {{ ansible_facts.os_family | default('') == 'RedHat' and ansible_facts.distribution_major_version is version('9', '<') }}
__haproxy_python: "{{ '/usr/bin/' ~ lookup('lossless.mysql_ha.value', 'mysql_ha_rhel_python') if __haproxy_is_rhel8 else '/usr/bin/python3' }}"
__haproxy_packages: [haproxy, "{{ __haproxy_python | basename }}"]

# The cluster's name in a form that suits a unit and a socket path. The hash keeps shortened names distinct.
__haproxy_cluster: "{{ lookup('lossless.mysql_ha.value', 'haproxy_cluster') }}"
__haproxy_instance: >-
  {{ __haproxy_cluster if __haproxy_cluster is match('[A-Za-z0-9][A-Za-z0-9_.-]{0,39}$')
     else 'cluster-' ~ (__haproxy_cluster | hash('sha256'))[:12] }}
__haproxy_unit: "lossless-mysql-ha-haproxy@{{ __haproxy_instance }}.service"
__haproxy_config: "{{ __haproxy_config_directory }}/{{ __haproxy_instance }}.cfg"
__haproxy_run_prefix: "{{ __haproxy_run_directory }}/{{ __haproxy_instance }}"

# A sidecar serves only its own host. roles/server/vars/main.yml applies the same rule to the certificates.
__haproxy_is_sidecar: >-
  {{ inventory_hostname in query('lossless.mysql_ha.hosts', 'application', optional=true, skippable=true) }}
__haproxy_inventory_address: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_address') }}"
# A name or a NAT address in the inventory cannot be bound: the address of the default route stands in.
__haproxy_host_address: >-
  {{ __haproxy_inventory_address
     if __haproxy_inventory_address in ansible_facts.all_ipv4_addresses | default([]) + ansible_facts.all_ipv6_addresses | default([])
     else ansible_facts.default_ipv4.address | default(ansible_facts.default_ipv6.address) | default(__haproxy_inventory_address) }}
__haproxy_loopback: "{{ ['127.0.0.1'] + (ansible_facts.lo.ipv6 | default([]) | map(attribute='address') | select('eq', '::1') | list) }}"
__haproxy_listen_addresses: >-
  {{ lookup('lossless.mysql_ha.value', 'haproxy_listen_addresses')
     or __haproxy_loopback + ([] if __haproxy_is_sidecar else [__haproxy_host_address]) }}

# A member that is given in mysql_ha_members without being in the inventory has the ports of this host's variables.
__haproxy_servers: >-
  {%- set found = [] -%}
  {%- for member in lookup('lossless.mysql_ha.value', 'haproxy_members') if not member.witness | default(false) -%}
  {%- set owner = member.name if member.name in groups.all else inventory_hostname -%}
  {%- set _ = found.append({
        'name': member.name if member.name is match('[A-Za-z0-9_.-]+$') else 'member-' ~ (member.name | hash('sha256'))[:12],
        'host': member.host,
        'port': member.replication_port | default(lookup('lossless.mysql_ha.value', 'mysql_ha_port', host=owner)),
        'write_port': lookup('lossless.mysql_ha.value', 'mysql_ha_write_port', host=owner),
        'health_port': lookup('lossless.mysql_ha.value', 'mysql_ha_health_port', host=owner),
        'standby': member.standby | default(false),
        'city': member.city | default(''),
        'delayed': member.replication_delay | default(lookup('lossless.mysql_ha.value', 'mysql_ha_replication_delay', host=owner)) > 0}) -%}
  {%- endfor -%}
  {{ found }}

# Where each of the cluster's proxies reports. The default port follows the writer port, which differs between the
# instances of a host. A host that this run has checked gives its own values, which may be parameters of the role.
__haproxy_report_offset: 3310
__haproxy_report_path: "/{{ __haproxy_instance }}/report"
__haproxy_report_port: >-
  {%- set port, writer = query('lossless.mysql_ha.value', 'haproxy_report_port', 'haproxy_writer_port') -%}
  {{ port if port >= 0 else (writer + __haproxy_report_offset) % 65536 }}
__haproxy_proxies: >-
  {%- set found = [] -%}
  {%- for host in query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true) | sort -%}
  {%- set own = hostvars[host] -%}
  {%- set address, cluster, writer = query('lossless.mysql_ha.value', 'mysql_ha_address', 'mysql_ha_cluster',
                                           'mysql_ha_haproxy_writer_port', host=host) -%}
  {%- set checked = (own['__haproxy_preflight'].stdout | default('{}') | from_json).report | default({}) -%}
  {%- set port = checked.port | default(own.haproxy_report_port) | default(-1) | int(-1) -%}
  {%- set bound = checked.address | default(own.haproxy_report_address) | default('', true) -%}
  {#- An extra variable shows on every host, also on those that --limit leaves out. -#}
  {%- set removing = haproxy_state == 'absent' -%}
  {%- set absent = host in ansible_play_hosts_all and not checked if removing else own.haproxy_state | default('') == 'absent' -%}
  {%- if not absent and (checked.path | default('') == __haproxy_report_path
                         or own.haproxy_cluster | default(cluster, true) | string == __haproxy_cluster) -%}
  {%- set _ = found.append({
        'name': host,
        'host': address if bound in ['', '0.0.0.0', '::'] else bound,
        'port': port if port >= 0 else (own.haproxy_writer_port | default(writer, true) | int + __haproxy_report_offset) % 65536,
        'path': __haproxy_report_path}) -%}
  {%- endif -%}
  {%- endfor -%}
  {{ found if found | selectattr('port') | list else [] }}
__haproxy_managers: "{{ query('lossless.mysql_ha.hosts', 'manager', optional=true, skippable=true, reachable=true) }}"
__haproxy_registration: "/etc/lossless-mysql-ha/proxies.{{ __haproxy_cluster | urlencode | replace('/', '%2F') }}.json"

__haproxy_request:
  # The address is a wildcard, so that a sidecar still starts after its host's address has changed.
  report: >-
    {{ {'address': lookup('lossless.mysql_ha.value', 'haproxy_report_address') or ('::' if ':' in __haproxy_host_address else '0.0.0.0'),
        'port': __haproxy_report_port | int,
        'path': __haproxy_report_path} }}
  config: "{{ __haproxy_config }}"
  socket: "{{ __haproxy_run_prefix }}.sock"
  listen_addresses: "{{ __haproxy_listen_addresses }}"
  ports: "{{ query('lossless.mysql_ha.value', 'haproxy_writer_port', 'haproxy_reader_port') }}"
  servers: "{{ __haproxy_servers }}"
# The result of the preflight: listen_addresses, report and servers, with names resolved.
__haproxy_plan: "{{ __haproxy_preflight.stdout | from_json }}"
# "HA-Proxy version 1.8.27-493ce0b 2020/11/06", "HAProxy version 3.2.4-1 2025/08/13"
__haproxy_version: "{{ __haproxy_version_output.stdout | regex_search('version ([0-9]+[.][0-9]+)', '\\1') | first | string }}"
