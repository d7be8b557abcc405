---
__haproxy_config_directory: /etc/lossless-mysql-ha/haproxy
# Below HAProxy's own directory, where the SELinux policy lets it create sockets.
__haproxy_run_directory: /var/lib/haproxy/lossless-mysql-ha
__haproxy_control_script: /usr/lib/lossless-mysql-ha-haproxy/control.py
__haproxy_control: /usr/local/bin/mysql-ha-haproxy

# The Python 3.6 of RHEL 8 is too old. Facts may be missing while the arguments are validated.
__haproxy_is_rhel8: >-
  {{ ansible_facts.os_family | default('') == 'RedHat' and ansible_facts.distribution_major_version is version('9', '<') }}
__haproxy_python: "{{ '/usr/bin/python3.11' if __haproxy_is_rhel8 else '/usr/bin/python3' }}"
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
  {%- for member in lookup('lossless.mysql_ha.value', 'haproxy_members') -%}
  {%- set owner = member.name if member.name in groups.all else inventory_hostname -%}
  {%- set _ = found.append({
        'name': member.name if member.name is match('[A-Za-z0-9_.-]+$') else 'member-' ~ (member.name | hash('sha256'))[:12],
        'host': member.host,
        'port': member.replication_port | default(lookup('lossless.mysql_ha.value', 'mysql_ha_port', host=owner)),
        'write_port': lookup('lossless.mysql_ha.value', 'mysql_ha_write_port', host=owner),
        'health_port': lookup('lossless.mysql_ha.value', 'mysql_ha_health_port', host=owner),
        'delayed': member.replication_delay | default(lookup('lossless.mysql_ha.value', 'mysql_ha_replication_delay', host=owner)) > 0}) -%}
  {%- endfor -%}
  {{ found }}

__haproxy_request:
  config: "{{ __haproxy_config }}"
  socket: "{{ __haproxy_run_prefix }}.sock"
  listen_addresses: "{{ __haproxy_listen_addresses }}"
  ports: "{{ query('lossless.mysql_ha.value', 'haproxy_writer_port', 'haproxy_reader_port') }}"
  servers: "{{ __haproxy_servers }}"
# The result of the preflight: listen_addresses and servers, with names resolved.
__haproxy_plan: "{{ __haproxy_preflight.stdout | from_json }}"
# "HA-Proxy version 1.8.27-493ce0b 2020/11/06", "HAProxy version 3.2.4-1 2025/08/13"
__haproxy_version: "{{ __haproxy_version_output.stdout | regex_search('version ([0-9]+[.][0-9]+)', '\\1') | first }}"
