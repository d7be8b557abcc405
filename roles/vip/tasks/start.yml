---
# Enabled but not started: it is meant for boot, when there is no keeper yet whose VIP it could remove.
- name: Service | Enable the removal of stale VIPs at boot
  ansible.builtin.systemd_service:
    name: "{{ __vip_boot_unit }}"
    enabled: true
  # Enabling the keeper also enables it.
  when: __vip_service.units[__vip_unit].enabled and not __vip_service.units[__vip_boot_unit].enabled

# Clients wait while the primary's keeper restarts, so it comes last, after the others have shown that they start.
- name: Service | Start the keeper, or restart it if its files changed
  ansible.builtin.systemd_service:
    name: "{{ __vip_unit }}"
    state: "{{ 'restarted' if __vip_outdated else 'started' }}"
    enabled: true
  # One host at a time, unless no keeper is running.
  throttle: >-
    {{ 1 if ansible_play_hosts | map('extract', hostvars) | selectattr('__vip_service.units', 'defined')
            | map(attribute='__vip_service.units') | map(attribute=__vip_unit) | selectattr('active') | list else 0 }}
  when: not __vip_holding and __vip_needs_start

- name: Service | Start or restart the keeper on the VIP holder last
  ansible.builtin.systemd_service:
    name: "{{ __vip_unit }}"
    state: "{{ 'restarted' if __vip_outdated else 'started' }}"
    enabled: true
  throttle: 1
  when: __vip_holding and __vip_needs_start

- name: Service | Start or stop the health checks
  ansible.builtin.systemd_service:
    name: "{{ __vip_health_unit }}"
    state: "{{ 'started' if __vip_health_port | int else 'stopped' }}"
  # A restart of the keeper starts them too.
  when: (__vip_needs_start or __vip_health_differs) and not (__vip_outdated and __vip_health_port | int)
