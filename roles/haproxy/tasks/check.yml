---
# Also an entry point. Changes nothing.
- name: Check | Gather facts
  ansible.builtin.setup:
    gather_subset: [min, network]
  when: ansible_facts.all_ipv4_addresses is not defined

- name: Check | Validate the variables
  ansible.builtin.assert:
    that: __haproxy_unclear | length == 0
    fail_msg: "{{ __haproxy_unclear | join(' ') }}"
    quiet: true
  vars:
    __haproxy_unclear: "{{ query('lossless.mysql_ha.unclear', 'haproxy') }}"

- name: Check | Check that the instance can be deployed
  when: haproxy_state == 'present'
  block:
    - name: Check | Refuse an InnoDB Cluster
      ansible.builtin.assert:
        that: not lookup('lossless.mysql_ha.value', 'mysql_ha_innodb_cluster')
        fail_msg: >-
          mysql_ha_innodb_cluster is set, and an InnoDB Cluster has no write ports or health checks for HAProxy to use. Run
          the playbook lossless.mysql_ha.router instead, and take {{ inventory_hostname }} out of the HAProxy hosts.
        quiet: true

    - name: Check | Refuse unsupported operating systems
      ansible.builtin.assert:
        that: ansible_facts.os_family in ['Debian', 'RedHat']
        fail_msg: >-
          {{ inventory_hostname }} runs {{ ansible_facts.distribution }}. This role supports Debian, Ubuntu and the RHEL family.
        quiet: true

    - name: Check | Validate the limits
      ansible.builtin.assert:
        that: __haproxy_too_low | length == 0
        fail_msg: "{{ __haproxy_too_low | join(' ') }}"
        quiet: true
      vars:
        __haproxy_too_low: >-
          {%- set found = [] -%}
          {%- for name, minimum in [('haproxy_max_connections', 1), ('haproxy_check_interval', 0.05),
                ('haproxy_check_failures', 1), ('haproxy_max_replica_lag', 1), ('haproxy_dead_peer_timeout', 10)]
              if lookup('lossless.mysql_ha.value', name) < minimum -%}
          {%- set _ = found.append(name ~ ' must be at least ' ~ minimum ~ '.') -%}
          {%- endfor -%}
          {{ found }}

    - name: Check | Inspect addresses, ports and other instances
      ansible.builtin.command:
        argv: ["{{ ansible_facts.python.executable }}", "-", "{{ __haproxy_request | to_json }}"]
        stdin: "{{ lookup('ansible.builtin.file', 'preflight.py') }}"
        expand_argument_vars: false
      register: __haproxy_preflight
      changed_when: false
      check_mode: false

    - name: Check | Report what prevents the deployment
      ansible.builtin.assert:
        that: __haproxy_plan.problems | length == 0
        fail_msg: "HAProxy on {{ inventory_hostname }} was not changed. {{ __haproxy_plan.problems | join(' ') }}"
        quiet: true
