---
__drill_programs:
  - drill_common.py
  - drill_mysql.py
  - heavy.py
  - writer.py
  - observer.py
  - checker.py
  - report.py
  - report_findings.py
  - report_frame.py
  - report_page.py
__drill_python: "{{ hostvars[drill_app_host].ansible_python_interpreter | default('/usr/bin/python3') }}"
__drill_writer_unit: lossless-drill-writer
__drill_observer_unit: lossless-drill-observer
__drill_writer_log: "{{ drill_directory }}/writer.jsonl"
__drill_observer_log: "{{ drill_directory }}/observer.jsonl"
__drill_manager_config: /etc/lossless-mysql-ha/manager.json
__drill_manager_hosts: "{{ __drill_manager_configs.results | selectattr('stat.exists') | map(attribute='__drill_host') | list }}"

# The members as the observer and the checker take them. A delayed replica has neither the drill's account nor its rows yet.
__drill_servers: >-
  {% set found = [] -%}
  {% for m in lookup('lossless.mysql_ha.value', 'drill_members') -%}
  {% set whose = {'host': m.name} if m.name in hostvars else {} -%}
  {% set _ = found.append({'name': m.name, 'address': m.host, 'port': m.replication_port | default(3306) | int,
       'write_port': lookup('lossless.mysql_ha.value', 'mysql_ha_write_port', **whose),
       'delayed': m.replication_delay | default(0) | int > 0}) -%}
  {% endfor -%}
  {{ found }}
__drill_observed: "{{ __drill_servers | rejectattr('delayed') | list }}"
__drill_write_ports: "{{ __drill_observed | selectattr('write_port') | list }}"

# Addresses without their prefix lengths.
__drill_given: "{{ lookup('lossless.mysql_ha.value', 'drill_addresses') | map('regex_replace', '/.*', '') | list }}"
__drill_vips: >-
  {{ lookup('lossless.mysql_ha.value', 'mysql_ha_vip_addresses') | map('regex_replace', '/.*', '') | list }}
# The VIPs that the observer asks for by ARP and neighbour discovery, which a routed VIP does not answer.
__drill_addresses: >-
  {{ [] if lookup('lossless.mysql_ha.value', 'mysql_ha_vip_mode') == 'routed'
     else __drill_vips if __drill_write_ports else __drill_given or __drill_vips }}

__drill_haproxy_hosts: "{{ query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true) }}"
__drill_kind: >-
  {{ ('vip' if __drill_given[0] in __drill_vips else 'custom') if __drill_given
     else drill_endpoint if drill_endpoint != 'auto'
     else 'vip' if __drill_vips and (drill_port | int > 0 or not __drill_haproxy_hosts)
     else 'haproxy' if __drill_haproxy_hosts else 'write_ports' }}
# In the order in which the writer tries them.
__drill_endpoints: >-
  {% set found, port = [], drill_port | int -%}
  {% if __drill_kind == 'haproxy' -%}
  {% set found = lookup('lossless.mysql_ha.derived', 'haproxy_endpoints') -%}
  {% elif __drill_kind == 'write_ports' -%}
  {% for server in __drill_write_ports -%}
  {% set _ = found.append({'address': server.address, 'port': port or server.write_port}) -%}
  {% endfor -%}
  {% else -%}
  {% for address in (__drill_given or __drill_vips)[:1] -%}
  {% set _ = found.append({'address': address, 'port': port or __drill_servers[0].port}) -%}
  {% endfor -%}
  {% endif -%}
  {{ found }}
__drill_endpoint_names: >-
  {% set found = [] -%}
  {% for e in __drill_endpoints -%}
  {% set _ = found.append(('[%s]:%s' if ':' in e.address else '%s:%s') | format(e.address, e.port)) -%}
  {% endfor -%}
  {{ found }}

__drill_own_certificates: >-
  {{ not (hostvars[drill_primary].server_tls_cert | default('')
          or lookup('lossless.mysql_ha.value', 'mysql_ha_tls_cert', host=drill_primary)) }}
__drill_verify_identity: >-
  {{ drill_verify_identity == 'always'
     or (drill_verify_identity == 'auto' and __drill_kind != 'custom' and __drill_own_certificates) }}
__drill_tls:
  tls: true
  tls_ca: "{{ drill_ca_cert }}"
__drill_login:
  user: "{{ drill_user }}"
  password: "{{ drill_password | string }}"
__drill_unit_names:
  writer: "{{ __drill_writer_unit }}"
  observer: "{{ __drill_observer_unit }}"
