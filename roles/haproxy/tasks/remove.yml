---
# The package and the shared files stay: other clusters' instances may use them.
- name: Remove | Look for the instance
  ansible.builtin.stat:
    path: "{{ __haproxy_config }}"
    get_checksum: false
  register: __haproxy_configured

- name: Remove | Stop and disable the instance
  ansible.builtin.systemd_service:
    name: "{{ __haproxy_unit }}"
    state: stopped
    enabled: false
  when: __haproxy_configured.stat.exists

- name: Remove | Delete its files
  ansible.builtin.file:
    path: "{{ item }}"
    state: absent
  loop:
    - "{{ __haproxy_run_prefix }}.sock"
    - "{{ __haproxy_run_prefix }}.state"
    - "{{ __haproxy_run_prefix }}.pause"
    - "{{ __haproxy_config }}"
