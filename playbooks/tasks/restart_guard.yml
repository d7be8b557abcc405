---
- name: Check that no other member is missing
  ansible.builtin.import_tasks: rolling_wait.yml

# A group that could not switch over elects a new primary as soon as the old one stops.
- name: Check that the server takes no writes
  ansible.builtin.assert:
    that: rolling_topology.primary != inventory_hostname or rolling_topology.innodb_cluster is defined or ansible_check_mode
    fail_msg: >-
      Cannot restart {{ inventory_hostname }}: it has become the primary. Run the playbook lossless.mysql_ha.rolling_restart
      again.
    quiet: true

# Only database hosts have this command.
- name: Check that mysqld would be allowed to start again
  ansible.builtin.command:
    argv: [/usr/local/bin/mysql-ha-settings]
    removes: /usr/local/bin/mysql-ha-settings
  changed_when: false
