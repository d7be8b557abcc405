---
# Restarts a running manager whose files changed. Variable: __manager_starts, whether to start one that is stopped.
- name: Service | Read when the manager's program and configuration files last changed
  lossless.mysql_ha.mysql_host_info:
    last_change: "{{ __manager_restarts_for }}"
    units: ["{{ __manager_unit }}"]
  register: __manager_files

# Never restart a manager during a failover. Status -1 means that the manager is not running.
- name: Service | Wait until no failover is in progress
  ansible.builtin.uri:
    url: http://localhost/health
    unix_socket: "{{ __manager_socket }}"
    status_code: [-1, 200, 503]
  register: __manager_said
  until: __manager_said.status == -1 or __manager_said.json.acting == 0
  retries: "{{ lookup('lossless.mysql_ha.value', 'manager_start_timeout') | int }}"
  delay: 1
  changed_when: false
  check_mode: false
  when: __manager_files.units[__manager_unit].active

- name: Service | Start the manager, or restart it if its files changed
  ansible.builtin.systemd_service:
    name: "{{ __manager_unit }}"
    state: "{{ 'restarted' if __manager_responds and __manager_outdated else 'started' }}"
    enabled: "{{ __manager_starts or omit }}"
  throttle: 1
  when:
    - __manager_starts or __manager_responds
    - __manager_outdated or not __manager_files.units[__manager_unit].values() is all
  vars:
    __manager_responds: "{{ __manager_said.status | default(-1) != -1 }}"
    __manager_outdated: "{{ __manager_said.json.started_at | default(0) | float < __manager_files.last_change }}"
