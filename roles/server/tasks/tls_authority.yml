---
- name: TLS | Set up the CA host
  delegate_to: "{{ server_tls_ca_host }}"
  vars:
    __server_ca_socket: lossless-mysql-ha-ca.socket
    __server_ca_has_systemd: "{{ __server_ca_found.paths['/run/systemd/system'].exists }}"
  block:
    - name: TLS | Read the library and the units of the CA host
      lossless.mysql_ha.mysql_host_info:
        library: "{{ __server_library }}"
        paths: [/run/systemd/system]
        units: ["{{ __server_ca_socket }}"]
      register: __server_ca_found

    - name: TLS | Install the library on the CA host
      ansible.builtin.import_tasks: library_install.yml
      when: __server_ca_found.library != lookup('lossless.mysql_ha.library_archive', digest=true)

    - name: TLS | Install the renewal service, and list the hosts that it serves
      lossless.mysql_ha.mysql_host_files:
        files: "{{ __server_ca_files + (__server_ca_units if __server_ca_has_systemd and __server_renewal_policy.port else []) }}"
      vars:
        __server_ca_policy: >-
          {{ {'hosts': (__server_host_names + query('lossless.mysql_ha.hosts', 'witness', optional=true, skippable=true)) | sort,
              'days': __server_renewal_policy.days} }}
        __server_ca_files:
          - {path: "{{ __server_ca_directory }}/clusters", state: directory, mode: "0700"}
          - path: "{{ __server_ca_directory }}/clusters/{{ server_cluster | urlencode | replace('/', '%2F') }}.json"
            content: "{{ __server_ca_policy | to_nice_json }}\n"
            mode: "0600"
        __server_ca_units:
          - {path: "/etc/systemd/system/{{ __server_ca_socket }}", content: "{{ lookup('ansible.builtin.template', 'ca.socket.j2') }}", mode: "0644"}
          - {path: /etc/systemd/system/lossless-mysql-ha-ca@.service, content: "{{ lookup('ansible.builtin.template', 'ca@.service.j2') }}", mode: "0644"}
      register: __server_ca_installed

    - name: TLS | Open or close the renewal port
      ansible.builtin.systemd_service:
        name: "{{ __server_ca_socket }}"
        state: "{{ 'restarted' if __server_renewal_policy.port else 'stopped' }}"
        enabled: "{{ __server_renewal_policy.port > 0 }}"
      when:
        - __server_ca_has_systemd and not ansible_check_mode
        - (__server_renewal_policy.port > 0 and __server_ca_installed is changed)
          or __server_ca_found.units[__server_ca_socket].active != (__server_renewal_policy.port > 0)
