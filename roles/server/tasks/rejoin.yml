---
# Configures the pre-start check (gate), and the service that resumes replication after mysqld has started.
- name: Rejoin | Write the configuration
  ansible.builtin.template:
    src: rejoin.json.j2
    dest: "{{ __server_rejoin_config }}"
    owner: root
    group: root
    mode: "0600"
    validate: >-
      /usr/bin/env PYTHONDONTWRITEBYTECODE=1 PYTHONPATH={{ __server_library }}
      {{ server_python }} -m {{ __server_package }}.rejoin.gate --check --config %s
  diff: false

- name: Rejoin | Install the unit
  ansible.builtin.template:
    src: rejoin.service.j2
    dest: "/etc/systemd/system/{{ __server_rejoin_unit }}.service"
    owner: root
    group: root
    mode: "0644"
  register: __server_rejoin_unit_file

- name: Rejoin | Reload systemd
  ansible.builtin.systemd_service:
    daemon_reload: true
  when: __server_rejoin_unit_file is changed  # noqa: no-handler - has to be before the server's next start
