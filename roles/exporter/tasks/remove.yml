---
- name: Remove | Stop and disable the service
  ansible.builtin.systemd_service:
    name: "{{ __exporter_unit }}"
    state: stopped
    enabled: false

- name: Remove | Delete its files
  ansible.builtin.file:
    path: "{{ item }}"
    state: absent
  loop: ["{{ __exporter_directory }}", "/etc/systemd/system/{{ __exporter_unit }}"]
