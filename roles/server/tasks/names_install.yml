---
- name: Names | Look for systemd and an earlier installation
  lossless.mysql_ha.mysql_host_info:
    paths: [/run/systemd/system, "{{ __server_names_program }}"]
  register: __server_names_host

- name: Names | Install the service that keeps /etc/hosts current
  when:
    - __server_names_host.paths['/run/systemd/system'].exists
    - server_pin_addresses | bool or __server_names_host.paths[__server_names_program].exists
  block:
    - name: Names | Install the program, the names and the unit
      lossless.mysql_ha.mysql_host_files:
        files:
          - {path: "{{ __server_names_directory }}", state: directory, mode: "0755"}
          - path: "{{ __server_names_directory }}/{{ server_cluster | urlencode | replace('/', '%2F') }}.txt"
            content: "{{ (__server_member_names if server_pin_addresses | bool else []) | join(' ') }}\n"
            mode: "0644"
          - {path: "{{ __server_names_program | dirname }}", state: directory, mode: "0755"}
          - path: "{{ __server_names_program }}"
            content: "{{ lookup('ansible.builtin.file', 'pin_addresses.py', rstrip=false) }}"
            mode: "0644"
          - path: /etc/systemd/system/{{ __server_names_unit }}.service
            content: "{{ lookup('ansible.builtin.template', 'names.service.j2') }}"
            mode: "0644"
      register: __server_names_installed

    # The service reads changed names by itself.
    - name: Names | Start the service
      ansible.builtin.systemd_service:
        name: "{{ __server_names_unit }}"
        state: "{{ 'restarted' if __server_names_installed.changed_paths | reject('search', '[.]txt$') is any else 'started' }}"
        enabled: true
      when: not ansible_check_mode
