---
- name: Member | Write the group configuration
  ansible.builtin.template:
    src: group.json.j2
    dest: "{{ __innodb_cluster_config }}"
    owner: root
    group: root
    mode: "0600"
  diff: false

- name: Member | Install the unit that rejoins the group after a start
  ansible.builtin.template:
    src: group.service.j2
    dest: "/etc/systemd/system/{{ __innodb_cluster_unit }}"
    owner: root
    group: root
    mode: "0644"
  register: __innodb_cluster_unit_file

- name: Member | Enable the unit to start with mysqld
  ansible.builtin.systemd_service:
    name: "{{ __innodb_cluster_unit }}"
    enabled: true
    daemon_reload: true
  when: not (ansible_check_mode and __innodb_cluster_unit_file is changed)

- name: Member | Stop the semi-sync rejoin service
  ansible.builtin.systemd_service:
    name: "{{ __server_rejoin_unit }}"
    state: stopped
