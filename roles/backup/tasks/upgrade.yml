---
# Entry point: upgrades the MySQL programs of the backup host. With backup_upgrade_step upgrade_look, it only checks
# that it can.
- name: Upgrade | Gather the operating system facts
  ansible.builtin.setup:
    gather_subset: [min, distribution]

- name: Upgrade | Load the variables of the operating system family
  ansible.builtin.include_vars: "{{ ansible_facts.os_family | basename | lower }}.yml"

- name: Upgrade | Look for the backup services
  ansible.builtin.stat:
    path: "{{ __backup_configuration }}/stream.json"
    get_checksum: false
  register: __backup_deployed

- name: Upgrade | Look for the new release, and install it if that is the step
  ansible.builtin.include_role:
    name: lossless.mysql_ha.server
    tasks_from: "{{ __backup_item }}"
  loop: "{{ ['upgrade_look', backup_upgrade_step] | unique }}"
  loop_control:
    loop_var: __backup_item
  vars:
    server_install_from: "{{ backup_install_from }}"
    server_packages: "{{ __backup_programs }}"
    server_upgrade_tasks: "{{ __backup_upgrade_tasks }}"
    __server_is_guest: true
  when: __backup_deployed.stat.exists and (__backup_programs | length > 0 or __backup_changes_series)
