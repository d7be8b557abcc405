---
__vip_unit: lossless-mysql-ha-keeper
__vip_boot_unit: lossless-mysql-ha-address
__vip_config: /etc/lossless-mysql-ha/keeper.json
__vip_password: /etc/lossless-mysql-ha/keeper.password
__vip_status: /run/lossless-mysql-ha/keeper.json
__vip_library: /usr/lib/lossless-mysql-ha
__vip_package: ansible_collections.lossless.mysql_ha.plugins.module_utils.keeper
__vip_module: "{{ __vip_package }}.service"
__vip_health_unit: lossless-mysql-ha-health
__vip_dns_hook: /usr/local/bin/mysql-ha-update-dns

__vip_addresses: "{{ lookup('lossless.mysql_ha.value', 'vip_addresses') }}"
__vip_routed: "{{ lookup('lossless.mysql_ha.value', 'vip_mode') == 'routed' }}"
__vip_write_port: "{{ lookup('lossless.mysql_ha.value', 'vip_write_port') }}"
__vip_hook: "{{ lookup('lossless.mysql_ha.value', 'vip_hook') }}"
__vip_uses_dns_hook: "{{ __vip_hook[:1] == [__vip_dns_hook] }}"
__vip_health_port: "{{ __vip_host.health_port }}"

# The keeper as service.yml found it. In check mode, systemd does not know a new unit.
__vip_found: "{{ __vip_service.contents[__vip_status] | default('{}', true) | from_json }}"
__vip_holding: "{{ __vip_found.holding | default(false) }}"
__vip_outdated: "{{ __vip_found.started_at | default(0) | float < __vip_service.last_change }}"
__vip_units_are_loaded: "{{ not (ansible_check_mode and __vip_written.changed_paths | select('search', '[.]service$') | list) }}"
__vip_needs_start: "{{ __vip_units_are_loaded and (__vip_outdated or not __vip_service.units[__vip_unit].values() is all) }}"
__vip_health_differs: "{{ __vip_service.units[__vip_health_unit].active != (__vip_health_port | int > 0) }}"
# A keeper that was left running, and has no hook to wait for, is verified by the status that service.yml has read.
__vip_is_settled: "{{ not (__vip_needs_start or __vip_hook) and __vip_found.reason_code != 'starting' }}"
__vip_now: "{{ __vip_found if __vip_is_settled else __vip_verified.contents[__vip_status] | default('{}', true) | from_json }}"

__vip_entries: >-
  {%- set entries = [] -%}
  {%- for address in (__vip_addresses if __vip_routed else []) -%}
  {%-   set _ = entries.append({'address': address, 'interface': vip_interface or 'mysqlha0', 'routed': true}) -%}
  {%- endfor -%}
  {%- for probe in __vip_host.vips -%}
  {%-   set _ = entries.append({'address': probe.address, 'interface': probe.interface}) -%}
  {%- endfor -%}
  {{ entries }}

__vip_conflicts: >-
  {{ (['A routed VIP is a host route: write mysql_ha_vip_addresses without a prefix length.']
      if __vip_routed and __vip_addresses | select('search', '/') | reject('search', '^[0-9.]+/32$|:.*/128$') | list else [])
     + (['vip_hook is a list: the absolute path of a program, then its arguments.']
        if __vip_hook and __vip_hook[0] is not match('/') else []) }}

# MAC addresses that answered for a VIP and belong to no host of this play.
__vip_known_macs: >-
  {{ ansible_play_hosts_all | map('extract', hostvars) | selectattr('__vip_host.vips', 'defined')
     | map(attribute='__vip_host.vips') | flatten | map(attribute='mac') | unique }}
__vip_strangers: "{{ __vip_host.vips | map(attribute='answered_by') | flatten | unique | difference(__vip_known_macs) }}"
