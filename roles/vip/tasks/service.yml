---
- name: Service | Create the configuration directory
  ansible.builtin.file:
    path: "{{ __vip_config | dirname }}"
    state: directory
    owner: root
    group: root
    mode: "0755"

# The keeper reads this separate file whenever it connects, so a new password needs no restart. A keeper that stops
# releases the VIP, which disconnects every client that uses it.
- name: Service | Write the password file
  ansible.builtin.copy:
    content: "{{ vip_keeper_password }}"
    dest: "{{ __vip_password }}"
    owner: root
    group: root
    mode: "0600"
  diff: false
  no_log: true

# The keeper validates the file, including the relations between the durations, before the old one is replaced.
- name: Service | Write the configuration
  ansible.builtin.template:
    src: keeper.json.j2
    dest: "{{ __vip_config }}"
    owner: root
    group: root
    mode: "0600"
    validate: "/usr/bin/env PYTHONDONTWRITEBYTECODE=1 PYTHONPATH={{ __vip_library }} {{ vip_python }} -m {{ __vip_module }} --check --config %s"
  diff: false
  register: __vip_configured

- name: Service | Install the unit
  ansible.builtin.template:
    src: keeper.service.j2
    dest: /etc/systemd/system/{{ __vip_unit }}.service
    owner: root
    group: root
    mode: "0644"
  register: __vip_unit_written

- name: Service | Install the unit that removes stale VIPs at boot
  ansible.builtin.template:
    src: address.service.j2
    dest: /etc/systemd/system/{{ __vip_boot_unit }}.service
    owner: root
    group: root
    mode: "0644"
  register: __vip_boot_unit_written

- name: Service | Install the unit of the health checks
  ansible.builtin.template:
    src: health.service.j2
    dest: /etc/systemd/system/{{ __vip_health_unit }}.service
    owner: root
    group: root
    mode: "0644"
  register: __vip_health_unit_written

- name: Service | Install the DNS hook
  ansible.builtin.template:
    src: update-dns.j2
    dest: "{{ __vip_dns_hook }}"
    owner: root
    group: root
    mode: "0755"
  when: __vip_uses_dns_hook

- name: Service | Reload systemd
  ansible.builtin.systemd_service:
    daemon_reload: true
  # Not a handler: it has to come before the start.
  when: "[__vip_unit_written, __vip_boot_unit_written, __vip_health_unit_written] | select('changed') | list | length > 0"

# Enabled but not started: it is meant for boot, when there is no keeper yet whose VIP it could remove.
- name: Service | Enable the removal of stale VIPs at boot
  ansible.builtin.systemd_service:
    name: "{{ __vip_boot_unit }}"
    enabled: true
  when: not (ansible_check_mode and __vip_boot_unit_written is changed)  # systemd may not know it yet

- name: Service | List the keeper's program and configuration files
  ansible.builtin.find:
    paths:
      - "{{ __vip_library }}"
      - "{{ __vip_config | dirname }}"
      - /etc/systemd/system
    patterns:
      - "*.py"
      - "{{ __vip_config | basename }}"
      - "{{ __vip_unit }}.service"
      - "{{ __vip_health_unit }}.service"
    recurse: true
  register: __vip_files

- name: Service | Read the keeper's status
  ansible.builtin.include_tasks: status.yml

# The status is read on all hosts first, so that the VIP holder is restarted last. A restarted keeper releases the VIP
# and takes it again about half a second later.
- name: Service | Start the keeper, or restart it if its files changed
  ansible.builtin.systemd_service:
    name: "{{ __vip_unit }}"
    state: "{{ 'restarted' if __vip_outdated else 'started' }}"
    enabled: true
  throttle: 1
  when: not __vip_holding and not (ansible_check_mode and __vip_unit_written is changed)

- name: Service | Start or restart the keeper on the VIP holder last
  ansible.builtin.systemd_service:
    name: "{{ __vip_unit }}"
    state: "{{ 'restarted' if __vip_outdated else 'started' }}"
    enabled: true
  throttle: 1
  when: __vip_holding and not (ansible_check_mode and __vip_unit_written is changed)

- name: Service | Start or stop the health checks
  ansible.builtin.systemd_service:
    name: "{{ __vip_health_unit }}"
    state: "{{ 'started' if __vip_health_port | int else 'stopped' }}"
  when: not (ansible_check_mode and __vip_health_unit_written is changed)
