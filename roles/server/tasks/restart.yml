---
- name: Restart | Drain the readers
  ansible.builtin.import_tasks: drain.yml
  when: __server_status.role == 'replica' and __server_status.replicating | default(false) and not __server_status.in_group
  any_errors_fatal: true

- name: Restart | Restart mysqld through the guarded stop
  ansible.builtin.import_tasks: start_unit.yml
  vars:
    __server_start_state: restarted
  any_errors_fatal: true

# At once, so that no later refusal or failure leaves it read-only.
- name: Restart | Let a primary that is being adopted take writes again
  ansible.builtin.command:
    argv: "{{ __server_adoption_command + ['reopen'] }}"
    stdin: "{{ __server_adoption.stdout | string }}"
  changed_when: true
  when: __server_adoption.stdout is defined and inventory_hostname in (__server_adoption.stdout | from_json).writable
  any_errors_fatal: true

- name: Restart | Resume replication before restarting the next server
  ansible.builtin.command:
    argv: >-
      {{ [server_python, '-m', __server_package ~ '.server.local', 'resume', '--socket', server_socket,
          '--within', lookup('lossless.mysql_ha.value', 'server_restart_timeout') | string]
         + (['--acknowledge'] if __server_status.acknowledging else []) }}
  environment:
    PYTHONPATH: "{{ __server_library }}"
  changed_when: true
  when: __server_status.role == 'replica' and __server_status.replicating
  any_errors_fatal: true

- name: Restart | Wait until the member is ONLINE before restarting the next server
  ansible.builtin.command:
    argv: >-
      {{ [server_python, '-m', __server_package ~ '.server.local', 'online', '--socket', server_socket,
          '--within', lookup('lossless.mysql_ha.value', 'server_restart_timeout') | string] }}
  environment:
    PYTHONPATH: "{{ __server_library }}"
  changed_when: false
  # The group service knows only the old address of a member that has moved. The role innodb_cluster rejoins that one.
  when: __server_status.in_group and not ('report_host' in __server_status.pending and __server_turn == __server_restart_order | last)
  any_errors_fatal: true

- name: Restart | Read the server status
  ansible.builtin.include_tasks: status.yml
