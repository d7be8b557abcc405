---
__router_user: mysqlrouter
__router_home: /var/lib/lossless-mysql-ha-router
__router_tls: /etc/lossless-mysql-ha/router
__router_unit: lossless-mysql-ha-router
__router_check: /usr/local/bin/mysql-ha-router-check
__router_apparmor_profile: /etc/apparmor.d/usr.bin.mysqlrouter
__router_keys: [name, state, port, bind_address, sockets, max_connections, options]
__router_instances: "{{ lookup('lossless.mysql_ha.value', 'router_instances') }}"
__router_packages:
  distribution: [mysql-router]
  mysql_repository: [mysql-router-community]
  percona_repository: [percona-mysql-router]
  present: []
# Each instance uses five consecutive ports.
__router_ports: >-
  {%- set found = [] -%}
  {%- for each in __router_instances if not each.sockets | default(false) | bool and each.state | default('') != 'absent' -%}
  {%- for offset in range(5) -%}
  {%- set _ = found.append(each.bind_address | default('127.0.0.1') ~ ':' ~ (each.port | default(6446) | int + offset)) -%}
  {%- endfor -%}
  {%- endfor -%}
  {{ found }}
# With semi-sync, Router's only destination is the HAProxy of its own host.
__router_is_static: >-
  {{ lookup('lossless.mysql_ha.value', 'mysql_ha_connection_sharing') and not lookup('lossless.mysql_ha.value', 'mysql_ha_innodb_cluster') }}
__router_destinations:
  read_write: "127.0.0.1:{{ haproxy_writer_port | default(lookup('lossless.mysql_ha.value', 'mysql_ha_haproxy_writer_port')) }}"
  read_only: "127.0.0.1:{{ haproxy_reader_port | default(lookup('lossless.mysql_ha.value', 'mysql_ha_haproxy_reader_port')) }}"
