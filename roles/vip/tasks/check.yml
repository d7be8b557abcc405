---
# A separate entry point, so that a playbook can fail before any role has changed the host.
- name: Preflight | Gather the operating system family
  ansible.builtin.setup:
    gather_subset: [min]
  when: ansible_facts.os_family is not defined

- name: Preflight | Load the variables of the operating system family
  ansible.builtin.include_vars: "{{ ansible_facts.os_family | lower }}.yml"

- name: Preflight | Check the variables
  ansible.builtin.assert:
    that: __vip_unclear | length == 0
    fail_msg: "{{ __vip_unclear | join(' ') }}"
    quiet: true
  vars:
    __vip_unclear: "{{ query('lossless.mysql_ha.unclear', 'vip') or __vip_conflicts }}"

- name: Preflight | Look for the tools, the hook and an existing keeper
  lossless.mysql_ha.mysql_host_info:
    packages: "{{ lookup('lossless.mysql_ha.value', 'vip_packages') }}"
    paths: "{{ [__vip_config] + __vip_hook[:1] }}"
  register: __vip_host

- name: Preflight | Install the tools that the checks use
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: packages
  vars:
    server_install: "{{ __vip_host.missing_packages }}"
  when: __vip_host.missing_packages | length > 0

- name: Preflight | Check the write port and the health check port
  lossless.mysql_ha.mysql_port_check:
    write_port: "{{ __vip_write_port }}"
    health_port: "{{ lookup('lossless.mysql_ha.value', 'vip_health_port') }}"
    mysql_port: "{{ lookup('lossless.mysql_ha.value', 'vip_mysql_client_port') }}"
    admin_port: "{{ lookup('lossless.mysql_ha.value', 'vip_mysql_port') }}"
  register: __vip_ports
  # Check mode has not installed the tools.
  failed_when: >-
    __vip_ports is failed
    and not (ansible_check_mode and 'is not installed' in __vip_ports.msg)
    and not (__vip_health_optional and __vip_ports.code | default('') == 'port_in_use')

- name: Preflight | Report that the health checks stay off
  ansible.builtin.debug:
    msg: "No health checks on {{ inventory_hostname }}: {{ __vip_ports.msg }}"
  when: __vip_ports.code | default('') == 'port_in_use'

- name: Preflight | Check that the keeper can run the hook
  ansible.builtin.assert:
    that:
      - __vip_host.paths[__vip_hook[0]].executable
      - __vip_hook[0] is not match('/(root|home|tmp|var/tmp)/')
    fail_msg: >-
      The keeper of {{ inventory_hostname }} cannot run {{ __vip_hook[0] }} (vip_hook). Install it as an executable file
      outside /root, /home and /tmp, which the keeper's unit hides; for example in /usr/local/bin.
    quiet: true
  when: __vip_hook | length > 0 and not __vip_uses_dns_hook

# Refuses a VIP that lies in no subnet of the interface, and finds the interface.
- name: Preflight | Probe for the current holders of the VIPs
  lossless.mysql_ha.mysql_vip:
    address: "{{ __vip_item }}"
    interface: "{{ vip_interface }}"
    state: probed
    # Only the first installation needs the answers.
    probe_wait: "{{ 0 if __vip_is_installed else omit }}"
  loop: "{{ [] if __vip_routed else __vip_addresses }}"
  loop_control:
    loop_var: __vip_item
  register: __vip_probed
