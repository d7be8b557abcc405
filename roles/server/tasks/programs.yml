---
# Entry point: installs MySQL programs on a host that is not a database host. Variable: server_packages.
- name: Programs | Load the variables
  ansible.builtin.include_tasks: variables.yml

- name: Programs | Look for an existing MySQL service
  ansible.builtin.stat:
    path: "/usr/lib/systemd/system/{{ __server_unit }}.service"
    get_checksum: false
  register: __server_unit_before

- name: Programs | Install the packages
  ansible.builtin.include_tasks: install_packages.yml
  vars:
    __server_is_guest: true

- name: Programs | Look for a MySQL service that came with the packages
  ansible.builtin.stat:
    path: "/usr/lib/systemd/system/{{ __server_unit }}.service"
    get_checksum: false
  register: __server_unit_after

# A service that existed before belongs to the host's owner.
- name: Programs | Disable the new MySQL service
  ansible.builtin.systemd_service:
    name: "{{ __server_unit }}.service"
    state: stopped
    enabled: false
  when: __server_unit_after.stat.exists and not __server_unit_before.stat.exists
