---
- name: Applications | Create the databases
  action: "{{ __server_mysql_collection }}.mysql_db"  # noqa: fqcn[action] - the collection has two names
  args:
    name: ["{{ __server_database.name }}"]
    encoding: "{{ __server_database.encoding | default(omit) }}"
    collation: "{{ __server_database.collation | default(omit) }}"
    login_user: "{{ (__server_readiness.stdout | from_json).user }}"
    login_unix_socket: "{{ server_socket }}"
    config_file: ""
  loop: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_databases') }}"
  loop_control:
    loop_var: __server_database
  vars:
    ansible_python_interpreter: "{{ server_python }}"

# By position, because Ansible prints the items of a loop.
- name: Applications | Apply each user
  ansible.builtin.include_tasks: applications_user.yml
  loop: "{{ range(__server_app_users | length) | list }}"
  loop_control:
    loop_var: __server_position
  vars:
    __server_user: "{{ __server_app_users[__server_position] }}"
