---
# Entry point: creates mysql_ha_databases and mysql_ha_users on the primary.
- name: Applications | Load the variables
  ansible.builtin.include_tasks: variables.yml

- name: Applications | Check the list of users, and that the MySQL collection is installed
  ansible.builtin.assert:
    that: __server_taken | length == 0 and __server_mysql_collection != ''
    fail_msg: >-
      The cluster is deployed, but mysql_ha_databases and mysql_ha_users were not applied:
      {{ 'the accounts ' ~ __server_taken | join(', ') ~ ' belong to the collection. Choose other names.' if __server_taken
         else 'they need the collection ansible.mysql, or community.mysql 3.10 or later. Run: ansible-galaxy collection install ansible.mysql' }}
    quiet: true
  vars:
    __server_names: "{{ __server_app_users | map(attribute='name') | list }}"
    __server_taken: >-
      {{ __server_names | intersect(__server_own_users + ['root', 'lossless_local'])
         + __server_names | select('match', __server_own_prefixes | map('regex_escape') | join('|')) | list }}

- name: Applications | Find the primary
  ansible.builtin.import_tasks: applications_guard.yml

- name: Applications | Require the primary
  ansible.builtin.assert:
    that: >-
      ansible_play_hosts | map('extract', hostvars, ['__server_readiness', 'stdout']) | map('from_json') | selectattr('primary') | list | length > 0
      or ansible_check_mode or ansible_limit is defined
    fail_msg: No reachable server takes writes, so mysql_ha_databases and mysql_ha_users were not applied. Run site again.
    quiet: true

# A replica without the plugin could not apply the account change.
- name: Applications | Require the authentication plugins on every server
  ansible.builtin.fail:
    msg: >-
      mysql_ha_users was not applied: {{ inventory_hostname }} does not report the plugin {{ __server_lacking | join(', ') }} as active.
      Remove the key plugin, or enable it on every server (docs/users.md), and run site without tags.
  when: __server_lacking | length > 0
  any_errors_fatal: true
  vars:
    __server_lacking: >-
      {{ __server_app_users | selectattr('state', 'eq', 'present') | selectattr('plugin', 'defined') | map(attribute='plugin') | list
         | difference((__server_readiness.stdout | default('{}') | from_json).plugins | default(['caching_sha2_password'])) }}

- name: Applications | Apply the lists
  ansible.builtin.include_tasks: applications_apply.yml
  when: (__server_readiness.stdout | from_json).primary
