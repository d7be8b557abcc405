---
- name: Run the role router
  tags: [mysql_ha_router]
  block:
    - name: Validate the variables
      ansible.builtin.assert:
        that: __router_unclear | length == 0
        fail_msg: "{{ __router_unclear | join(' ') }}"
        quiet: true
      vars:
        __router_unclear: "{{ query('lossless.mysql_ha.unclear', 'router') }}"

    - name: Check that the instances have unique names and ports
      ansible.builtin.assert:
        that:
          - __router_instances | map('list') | flatten | difference(__router_keys) | length == 0
          - __router_names | unique | length == __router_instances | length
          - __router_ports | unique | length == __router_ports | length
        fail_msg: >-
          Invalid router_instances. Each entry needs a unique name (letters, digits, dots, dashes, underscores) and a
          port that differs from the others by at least five. Valid keys: {{ __router_keys | join(', ') }}. Nothing was
          changed.
        quiet: true
      vars:
        __router_names: >-
          {{ __router_instances | map(attribute='name', default='') | select('match', '[A-Za-z0-9_][A-Za-z0-9_.-]*$') }}

    - name: Check that this host has HAProxy
      ansible.builtin.assert:
        that: inventory_hostname in query('lossless.mysql_ha.hosts', 'haproxy', optional=true, skippable=true)
        fail_msg: >-
          With semi-sync, mysql_ha_connection_sharing needs HAProxy on {{ inventory_hostname }}. Add that host to the group
          mysql_haproxy, and run the playbook lossless.mysql_ha.site.
        quiet: true
      when: __router_is_static

    - name: Install MySQL Router
      ansible.builtin.include_tasks: install.yml

    - name: Configure each instance
      ansible.builtin.include_tasks: instance.yml
      loop: "{{ __router_instances }}"
      loop_control:
        loop_var: __router_instance
        label: "{{ __router_instance.name }}"
      when: not (ansible_check_mode and __router_files is changed)
