---
- name: Service | Initialize the data directory
  ansible.builtin.include_tasks: initialize.yml
  when: not __server_host.paths[__server_dictionary].exists or __server_host.paths[__server_initializing].exists

- name: Service | Start mysqld and enable it at boot
  ansible.builtin.import_tasks: start_unit.yml
  vars:
    __server_start_at_boot: true
  when: not (__server_host.units[__server_unit].enabled and __server_host.units[__server_unit].active)

# A server that was stopped could not be adopted earlier.
- name: Service | Grant the host's root user socket access
  ansible.builtin.include_tasks: adopt.yml
  vars:
    __server_is_configured: true
  when: not __server_access.answers

- name: Service | Record the server status, if an earlier task has read it
  ansible.builtin.set_fact:
    __server_status: >-
      {{ __server_access.status
         | default(__server_early.stdout | from_json if __server_early.rc == 0 and __server_early.stdout else {'answers': false}) }}
  vars:
    __server_early: "{{ __server_configured.found.commands.status }}"

- name: Service | Read the status of a server that did not respond then
  ansible.builtin.include_tasks: status.yml
  when: not __server_status.answers

# Not a handler: the accounts are tested over TLS.
- name: Service | Load new certificates
  ansible.builtin.include_tasks: reload_tls.yml
  vars:
    __server_tls_files: "{{ __server_configured.found }}"
    # The module returns the status from before the start.
    __server_is_just_started: "{{ __server_started.status.ActiveState | default('') in ['inactive', 'failed'] }}"
  when: __server_tls_needs_reload

# A restarted replica logs in to its source again, which fails if its account has expired since the last login.
- name: Service | Update the accounts before restarting a replica
  ansible.builtin.include_tasks: accounts.yml
  when: >-
    ansible_play_hosts | map('extract', hostvars) | selectattr('__server_status', 'defined')
    | map(attribute='__server_status') | selectattr('answers') | selectattr('restart') | selectattr('replicating')
    | list | length > 0

# Rolling restart, replicas before the primary: one host's tasks finish before the next host's begin.
- name: Service | Restart the servers that need it
  # Every host includes every turn: Ansible runs includes that differ by host in inventory order, not in loop order.
  ansible.builtin.include_tasks:
    file: restart.yml
    apply:
      when: inventory_hostname == __server_turn
  loop: "{{ __server_restart_order }}"
  loop_control:
    loop_var: __server_turn
  when: not ansible_check_mode
  vars:
    __server_restart_order: "{{ lookup('lossless.mysql_ha.derived', 'restart_order') }}"
