---
- name: Instance | Configure {{ __router_instance.name }}
  vars:
    __router_state: "{{ __router_instance.state | default('present') }}"
    __router_service: "{{ __router_unit }}@{{ __router_instance.name }}.service"
  block:
    - name: Instance | Stop an instance that is to be removed
      ansible.builtin.systemd_service:
        name: "{{ __router_service }}"
        state: stopped
        enabled: false
      when: __router_state == 'absent'

    - name: Instance | Bootstrap or remove the instance
      lossless.mysql_ha.mysql_router:
        name: "{{ __router_instance.name }}"
        state: "{{ __router_state }}"
        directory: "{{ __router_home }}/{{ __router_instance.name }}"
        owner: "{{ __router_user }}"
        report_host: "{{ inventory_hostname }}"
        program: "{{ router_program }}"
        bind_address: "{{ __router_instance.bind_address | default(omit) }}"
        port: "{{ __router_instance.port | default(omit) }}"
        socket_directory: >-
          {{ '/run/mysqlrouter-' ~ __router_instance.name if __router_instance.sockets | default(false) | bool else '' }}
        max_connections: "{{ __router_instance.max_connections | default(omit) }}"
        options: "{{ __router_instance.options | default(omit) }}"
        connection_sharing: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_connection_sharing') }}"
        destinations: "{{ __router_destinations if __router_is_static else omit }}"
        tls_cert: "{{ __router_tls }}/cert.pem"
        tls_key: "{{ __router_tls }}/key.pem"
        ca_cert: "{{ __router_tls }}/ca.pem"
        cluster: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_cluster') }}"
        members: "{{ query('lossless.mysql_ha.members') }}"
        login_user: "{{ lookup('lossless.mysql_ha.value', 'mysql_ha_router_user') }}"
        login_password: "{{ omit if __router_is_static else lookup('lossless.mysql_ha.value', 'mysql_ha_router_password') }}"
      register: __router_made
      vars:
        ansible_python_interpreter: "{{ server_python }}"

    - name: Instance | Start the instance and enable it at boot
      ansible.builtin.systemd_service:
        name: "{{ __router_service }}"
        state: "{{ 'restarted' if __router_made.restart else 'started' }}"
        enabled: true
        daemon_reload: true
      when: __router_state == 'present'

    - name: Instance | Wait until the instance routes to a primary
      ansible.builtin.command:
        argv: ["{{ __router_check }}", "{{ __router_instance.name }}"]
      changed_when: false
      retries: 15
      delay: 1
      when: __router_state == 'present' and not ansible_check_mode
