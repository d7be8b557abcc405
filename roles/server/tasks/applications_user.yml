---
- name: Applications | Check the primary again
  ansible.builtin.import_tasks: applications_guard.yml

- name: Applications | Apply the user {{ __server_user.name ~ '@' ~ __server_user.host }}
  action: "{{ __server_mysql_collection }}.mysql_user"  # noqa: fqcn[action] - the collection has two names
  args:
    name: "{{ __server_user.name }}"
    host: "{{ __server_user.host }}"
    state: "{{ __server_user.state }}"
    plugin: "{{ __server_login.plugin | string if 'plugin' in __server_login else omit }}"
    plugin_auth_string: "{{ __server_login.plugin_auth_string | string if 'plugin_auth_string' in __server_login else omit }}"
    plugin_hash_string: "{{ __server_login.plugin_hash_string | string if 'plugin_hash_string' in __server_login else omit }}"
    salt: "{{ __server_login.salt | string if 'salt' in __server_login else omit }}"
    update_password: "{{ __server_user.update_password | default('always') }}"
    priv: "{{ __server_user.priv | default(omit) }}"
    append_privs: "{{ __server_user.append_privs | default(true) }}"
    column_case_sensitive: true
    tls_requires: >-
      {{ __server_user.tls_requires | default((__server_readiness.stdout | from_json).tls[__server_user.name ~ '@' ~ __server_user.host]) | default(omit) }}
    resource_limits: "{{ __server_user.resource_limits | default(omit) }}"
    login_user: "{{ (__server_readiness.stdout | from_json).user }}"
    login_unix_socket: "{{ server_socket }}"
    config_file: ""
  vars:
    __server_login: "{{ lookup('lossless.mysql_ha.derived', 'user_logins')[__server_position] }}"
    ansible_python_interpreter: "{{ server_python }}"
  # The module does not treat plugin_auth_string as a secret.
  no_log: true
  register: __server_user_applied
  ignore_errors: true

- name: Applications | Show why that failed
  ansible.builtin.fail:
    msg: >-
      Cannot apply the user {{ __server_user.name }}:
      {{ __server_user_applied.msg | replace(__server_user.password | default('********'), '********') }}
  when: __server_user_applied is failed
