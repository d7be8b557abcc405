---
- name: Install | Install the packages with apt
  when: ansible_facts.os_family == 'Debian' and not ansible_check_mode
  block:
    - name: Install | Install the packages without starting their service
      ansible.builtin.apt:
        name: "{{ __exporter_found.missing_packages }}"
        install_recommends: false
        update_cache: true
        policy_rc_d: 101
        fail_on_autoremove: true

    - name: Install | Disable the service that came with the package
      ansible.builtin.systemd_service:
        name: prometheus-mysqld-exporter.service
        enabled: false
      when: "'prometheus-mysqld-exporter' in __exporter_found.missing_packages"

- name: Install | Install the packages with dnf
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: packages
  vars:
    server_install: "{{ __exporter_found.missing_packages }}"
  when: ansible_facts.os_family == 'RedHat'
