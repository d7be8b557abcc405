---
- name: Service | Read HAProxy's version
  ansible.builtin.command:
    argv: ["{{ haproxy_program }}", -v]
  register: __haproxy_version_output
  changed_when: false
  check_mode: false

- name: Service | Refuse a version whose health checks cannot compare terms
  ansible.builtin.assert:
    that: __haproxy_version is version('2.4', '>=')
    fail_msg: >-
      {{ haproxy_program }} is HAProxy {{ __haproxy_version }}, which would send writes to the old primary after a forced promotion.
      Install 2.4 or later, and name it in haproxy_program if it has another path.
    quiet: true

- name: Service | Validate and install the configuration
  ansible.builtin.template:
    src: haproxy.cfg.j2
    dest: "{{ __haproxy_config }}"
    owner: root
    group: root
    mode: "0644"
    validate: "{{ haproxy_program }} -c -f %s"

- name: Service | Run the instance with that configuration
  when: not (ansible_check_mode and __haproxy_files is changed)
  block:
    - name: Service | Start the instance and enable it at boot
      ansible.builtin.systemd_service:
        name: "{{ __haproxy_unit }}"
        state: started
        enabled: true
        daemon_reload: "{{ __haproxy_files is changed }}"

    # The process is asked, not the template task, so that the next run completes an interrupted one.
    - name: Service | Compare the running configuration with the file
      ansible.builtin.command:
        argv: ["{{ __haproxy_control }}", status, "{{ __haproxy_instance }}"]
      register: __haproxy_status
      changed_when: false
      retries: 5
      delay: 1
      when: not ansible_check_mode

    - name: Service | Reload without dropping connections
      ansible.builtin.systemd_service:
        name: "{{ __haproxy_unit }}"
        state: reloaded
      when: not ansible_check_mode and not (__haproxy_status.stdout | from_json).config_loaded
