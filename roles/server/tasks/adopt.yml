---
# Gives the host's root user access to the server, including an existing server with a MySQL root password.
# Variable: __server_is_configured (optional), whether the server is configured and started. Its status is then read too.
- name: Adopt | Grant the host's root user socket access
  ansible.builtin.command:
    argv: >-
      {{ __server_adopt_command + (['--check'] if ansible_check_mode else [])
         + (__server_status_options + ['--config', __server_config] if __server_is_configured | default(false) else []) }}
    # Never empty: Ansible would leave standard input open, and the program would wait for end of file.
    stdin: "{{ server_root_password | string }}\n"
  register: __server_adopted
  changed_when: (__server_adopted.stdout | from_json).made | length > 0
  check_mode: false
  no_log: true
  when: __server_is_configured | default(false) or __server_host.paths[server_socket].exists

- name: Adopt | Check that the host's root user can log in
  ansible.builtin.assert:
    that: __server_access.answers or not __server_access.runs
    fail_msg: >-
      The host's root user cannot log in to MySQL on {{ inventory_hostname }} ({{ __server_access.msg | default('') }}).
      Set mysql_ha_root_password to the MySQL root password, or put it into the root user's ~/.my.cnf, and run the
      playbook again.
    quiet: true
