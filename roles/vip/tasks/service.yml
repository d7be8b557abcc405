---
- name: Service | Install the DNS hook
  ansible.builtin.template:
    src: update-dns.j2
    dest: "{{ __vip_dns_hook }}"
    owner: root
    group: root
    mode: "0755"
  when: __vip_uses_dns_hook

- name: Service | Install the configuration and the units
  lossless.mysql_ha.mysql_host_files:
    files:
      - {path: "{{ __vip_config | dirname }}", state: directory, owner: root, group: root, mode: "0755"}
      # The keeper reads this separate file whenever it connects, so a new password needs no restart.
      - {path: "{{ __vip_password | string }}", secret: "{{ vip_keeper_password | string }}", owner: root, group: root, mode: "0600"}
      - path: "{{ __vip_config }}"
        secret: "{{ lookup('lossless.mysql_ha.template_text', 'keeper.json.j2') }}"
        owner: root
        group: root
        mode: "0600"
        # This also checks the relations between the durations.
        validate: [env, PYTHONDONTWRITEBYTECODE=1, "PYTHONPATH={{ __vip_library }}", "{{ vip_python }}", -m, "{{ __vip_module }}",
                   --check, --config]
      - path: /etc/systemd/system/{{ __vip_unit }}.service
        content: "{{ lookup('ansible.builtin.template', 'keeper.service.j2') }}"
        owner: root
        group: root
        mode: "0644"
      - path: /etc/systemd/system/{{ __vip_boot_unit }}.service
        content: "{{ lookup('ansible.builtin.template', 'address.service.j2') }}"
        owner: root
        group: root
        mode: "0644"
      - path: /etc/systemd/system/{{ __vip_health_unit }}.service
        content: "{{ lookup('ansible.builtin.template', 'health.service.j2') }}"
        owner: root
        group: root
        mode: "0644"
      - path: /usr/local/bin/mysql-ha-drain
        content: "{{ lookup('ansible.builtin.template', 'drain.j2') }}"
        owner: root
        group: root
        mode: "0755"
  register: __vip_written

# No status file means that the keeper has not run since boot.
- name: Service | Read the keeper's status, and when its files last changed
  lossless.mysql_ha.mysql_host_info:
    contents: ["{{ __vip_status }}"]
    last_change:
      - "{{ __vip_library }}/**/*.py"
      - "{{ __vip_config }}"
      - /etc/systemd/system/{{ __vip_unit }}.service
      - /etc/systemd/system/{{ __vip_health_unit }}.service
    units: ["{{ __vip_unit }}", "{{ __vip_boot_unit }}", "{{ __vip_health_unit }}"]
  register: __vip_service

- name: Service | Enable, start or restart the units
  ansible.builtin.include_tasks: start.yml
  when:
    - __vip_units_are_loaded
    - __vip_needs_start or __vip_health_differs or not __vip_service.units[__vip_boot_unit].enabled
