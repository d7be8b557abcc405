---
# Stop or start the lab's manager, if one is installed. Variable: manager_state.
- name: Check whether a manager is installed
  run_once: true
  delegate_to: "{{ groups.mysql_control | first }}"
  ansible.builtin.stat:
    path: /etc/systemd/system/lossless-mysql-ha-manager.service
  register: manager_unit

- name: "Set the state of the manager: {{ manager_state }}"
  run_once: true
  delegate_to: "{{ groups.mysql_control | first }}"
  when: manager_unit.stat.exists
  ansible.builtin.systemd_service:
    name: lossless-mysql-ha-manager
    state: "{{ manager_state }}"
