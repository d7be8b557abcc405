---
- name: Service | directory of the configuration
  ansible.builtin.file:
    path: "{{ __vip_config | dirname }}"
    state: directory
    owner: root
    group: root
    mode: "0755"

# A file of its own, which the keeper reads whenever it connects: a new password restarts nothing, for a keeper that stops
# lets the address go, and cuts everybody off who came through it.
- name: Service | password
  ansible.builtin.copy:
    content: "{{ vip_keeper_password }}"
    dest: "{{ __vip_password }}"
    owner: root
    group: root
    mode: "0600"
  diff: false
  no_log: true

# The keeper itself checks it, the durations against each other too, before it replaces the one that is there.
- name: Service | configuration
  ansible.builtin.template:
    src: keeper.json.j2
    dest: "{{ __vip_config }}"
    owner: root
    group: root
    mode: "0600"
    validate: "/usr/bin/env PYTHONDONTWRITEBYTECODE=1 PYTHONPATH={{ __vip_library }} {{ vip_python }} -m {{ __vip_module }} --check --config %s"
  diff: false
  register: __vip_configured

- name: Service | unit
  ansible.builtin.template:
    src: keeper.service.j2
    dest: /etc/systemd/system/{{ __vip_unit }}.service
    owner: root
    group: root
    mode: "0644"
  register: __vip_unit_written

- name: Service | unit that clears the address at boot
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

- name: Service | systemd reads it
  ansible.builtin.systemd_service:
    daemon_reload: true
  # Not a handler: it has to come before the start.
  when: "[__vip_unit_written, __vip_boot_unit_written, __vip_health_unit_written] | select('changed') | list | length > 0"

# Not started here: at boot there is no keeper yet that it could take the address from.
- name: Service | the address is cleared at boot
  ansible.builtin.systemd_service:
    name: "{{ __vip_boot_unit }}"
    enabled: true
  when: not (ansible_check_mode and __vip_boot_unit_written is changed)  # systemd may not know it yet

- name: Service | the files that the keeper runs from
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

- name: Service | what the keeper says
  ansible.builtin.include_tasks: status.yml

# Holding or not is asked first on all hosts, so that the hosts without the address come first and its holder last. A
# keeper that stops lets the address go, and takes it again about half a second later.
- name: Service | started, or restarted when its files are newer than it
  ansible.builtin.systemd_service:
    name: "{{ __vip_unit }}"
    state: "{{ 'restarted' if __vip_outdated else 'started' }}"
    enabled: true
  throttle: 1
  when: not __vip_holding and not (ansible_check_mode and __vip_unit_written is changed)

- name: Service | the same where the address is, last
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
