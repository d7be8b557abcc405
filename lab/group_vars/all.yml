---
# Group variables of the collection for the lab (mysql_ha_*); the generated inventory links to this directory.
mysql_ha_cluster: lab

# Passwords are generated on first use and stored next to this lab's inventory, so none is committed. The suffix
# satisfies validate_password.
mysql_ha_lab_secrets: "{{ inventory_dir | dirname }}/secrets"
mysql_ha_admin_password: "{{ lookup('ansible.builtin.password', mysql_ha_lab_secrets ~ '/admin', length=24, chars=['ascii_letters', 'digits']) }}+aA1"
mysql_ha_manager_password: "{{ lookup('ansible.builtin.password', mysql_ha_lab_secrets ~ '/manager', length=24, chars=['ascii_letters', 'digits']) }}+aA1"
mysql_ha_monitor_password: "{{ lookup('ansible.builtin.password', mysql_ha_lab_secrets ~ '/monitor', length=24, chars=['ascii_letters', 'digits']) }}+aA1"
mysql_ha_reconcile_password: "{{ lookup('ansible.builtin.password', mysql_ha_lab_secrets ~ '/reconcile', length=24, chars=['ascii_letters', 'digits']) }}+aA1"
mysql_ha_keeper_password: "{{ lookup('ansible.builtin.password', mysql_ha_lab_secrets ~ '/keeper', length=24, chars=['ascii_letters', 'digits']) }}+aA1"
mysql_ha_clone_password: "{{ lookup('ansible.builtin.password', mysql_ha_lab_secrets ~ '/clone', length=24, chars=['ascii_letters', 'digits']) }}+aA1"
mysql_ha_stream_password: "{{ lookup('ansible.builtin.password', mysql_ha_lab_secrets ~ '/stream', length=24, chars=['ascii_letters', 'digits']) }}+aA1"
mysql_ha_backup_password: "{{ lookup('ansible.builtin.password', mysql_ha_lab_secrets ~ '/backup', length=24, chars=['ascii_letters', 'digits']) }}+aA1"
mysql_ha_group_password: "{{ lookup('ansible.builtin.password', mysql_ha_lab_secrets ~ '/group', length=24, chars=['ascii_letters', 'digits']) }}+aA1"
mysql_ha_router_password: "{{ lookup('ansible.builtin.password', mysql_ha_lab_secrets ~ '/router', length=24, chars=['ascii_letters', 'digits']) }}+aA1"
mysql_ha_replication_password: >-
  {{ lookup('ansible.builtin.password', mysql_ha_lab_secrets ~ '/replication', length=24, chars=['ascii_letters', 'digits']) }}+aA1

# Several servers share one small machine.
server_innodb_buffer_pool_size: 128M
server_innodb_redo_log_capacity: 128M
server_max_connections: 200

# Drill settings: account, report directories, and the lab's fault commands, which can inject and undo faults that no
# process on a host could.
mysql_ha_drill_password: "{{ lookup('ansible.builtin.password', mysql_ha_lab_secrets ~ '/drill', length=24, chars=['ascii_letters', 'digits']) }}+aA1"
mysql_ha_report_directory: "{{ inventory_dir | dirname | dirname }}/reports"
mysql_ha_drill_report_directory: "{{ inventory_dir | dirname | dirname }}/drill"
drill_fault_command: ["{{ ansible_playbook_python }}", "-m", "lab", "fault", "{fault}", "{host}"]
drill_heal_command: ["{{ ansible_playbook_python }}", "-m", "lab", "heal", "{host}", "--fault", "{fault}"]
