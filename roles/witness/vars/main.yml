---
__witness_unit: lossless-mysql-ha-witness
__witness_user: lossless-witness
__witness_library: /usr/lib/lossless-mysql-ha
__witness_package: ansible_collections.lossless.mysql_ha.plugins.module_utils.witness
__witness_etc: /etc/lossless-mysql-ha/witness
__witness_config: "{{ __witness_etc }}/witness.json"
__witness_keys: /run/{{ __witness_unit }}/archive-keys
__witness_directory: "{{ lookup('lossless.mysql_ha.value', 'witness_directory') }}"
__witness_run: [env, PYTHONDONTWRITEBYTECODE=1, "PYTHONPATH={{ __witness_library }}", "{{ witness_python }}", -m]
__witness_address: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_address') }}"

# As in the role server: the variable, or else the IPv4 address as a number.
__witness_server_id: >-
  {%- set derived = namespace(value=0) -%}
  {%- for part in __witness_address.split('.') if __witness_address is match('^[0-9]+([.][0-9]+){3}$') -%}
  {%- set derived.value = derived.value * 256 + (part | int) -%}
  {%- endfor -%}
  {{ lookup('lossless.mysql_ha.value', 'mysql_ha_server_id') or derived.value }}

# A database host gets this command from the role server.
__witness_decrypt:
  path: /usr/local/bin/mysql-ha-decrypt
  content: >-
    {{ lookup('ansible.builtin.template', role_path ~ '/../server/templates/mysql-ha-decrypt.j2', template_vars={
         'server_python': witness_python, '__server_library': __witness_library,
         '__server_package': __witness_package | splitext | first}) }}
  owner: root
  group: root
  mode: "0755"

__witness_restarts_for:
  - "{{ __witness_library }}/**/*.py"
  - "{{ __witness_config }}"
  - "{{ __witness_etc }}/tls/key.pem"
  - /etc/systemd/system/{{ __witness_unit }}.service

__witness_accounts:
  - {role: control, user: "{{ witness_admin_user }}", password: "{{ witness_admin_password | string }}"}
  - {role: control, user: "{{ witness_manager_user }}", password: "{{ witness_manager_password | string }}"}
  - {role: keeper, user: "{{ witness_keeper_user }}", password: "{{ witness_keeper_password | string }}"}
  - {role: monitor, user: "{{ witness_monitor_user }}", password: "{{ witness_monitor_password | string }}"}
  - {role: rejoin, user: "{{ witness_reconcile_user }}", password: "{{ witness_reconcile_password | string }}"}
  - {role: replication, user: "{{ witness_replication_user_prefix }}", password: "{{ witness_replication_password | string }}"}
