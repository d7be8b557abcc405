---
- name: Verify | Wait for the services
  when: not ansible_check_mode and not __vip_is_settled
  block:
    - name: Verify | Wait for the keeper to write its status, and for the health checks
      lossless.mysql_ha.mysql_host_info:
        contents: ["{{ __vip_status }}"]
        units: ["{{ __vip_health_unit }}"]
      register: __vip_verified
      until: >-
        __vip_verified is success
        and (__vip_verified.units[__vip_health_unit].active or not __vip_health_port | int)
        and __vip_now.started_at | default(0) >= __vip_service.last_change
        and (__vip_now.reason_code != 'starting' or __vip_now.trouble | length > 0)
        and not __vip_hook_runs
      retries: >-
        {{ lookup('lossless.mysql_ha.value', 'vip_verify_timeout') | int
           + (lookup('lossless.mysql_ha.value', 'vip_hook_timeout') | int if __vip_hook else 0) }}
      vars:
        __vip_hook_state: "{{ __vip_now.hook or {'term': none} }}"
        __vip_hook_runs: "{{ __vip_hook_state.term is not none and not (__vip_hook_state.applied or __vip_hook_state.failures) }}"
      delay: 1
  rescue:
    - name: Verify | Report the service that did not start
      ansible.builtin.fail:
        msg: >-
          {{ __vip_late }} on {{ inventory_hostname }} was not ready within vip_verify_timeout{{ ' and vip_hook_timeout' if __vip_hook else '' }}.
          Fix the error that this shows, and run the playbook again: journalctl -u {{ __vip_late }}
      vars:
        __vip_health_is_down: "{{ __vip_health_port | int > 0 and not __vip_verified.units[__vip_health_unit].active | default(true) }}"
        __vip_late: "{{ __vip_health_unit if __vip_health_is_down else __vip_unit }}"

- name: Verify | Check that the keeper can connect to the local server
  ansible.builtin.assert:
    that: __vip_now.writable is not none
    fail_msg: >-
      The keeper on {{ inventory_hostname }} cannot connect to its MySQL server, so this host cannot serve as the
      primary: {{ __vip_now.trouble | join('; ') }}. See: journalctl -u {{ __vip_unit }}
    success_msg: "{{ inventory_hostname }}: {{ __vip_now.standing }}, {{ __vip_now.reason }}"
  when: not ansible_check_mode

- name: Verify | Fail if the write port or the hook does not work
  ansible.builtin.fail:
    msg: >-
      Clients could not reach {{ inventory_hostname }} as the primary: {{ __vip_problems | map(attribute='message') | join('; ') }}.
      See: journalctl -u {{ __vip_unit }}
  vars:
    __vip_problems: "{{ __vip_now.problems | selectattr('code', 'in', ['write_port_failed', 'vip_hook_failed']) | list }}"
  when: not ansible_check_mode and __vip_problems | length > 0
