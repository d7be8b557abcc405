---
# The manager, the consistency checks and the backups read members and passwords from their own configuration files.
# Rewrites those files where the service is installed for this cluster.
- name: Look for consistency check configurations
  ansible.builtin.find:
    paths: /etc/lossless-mysql-ha/consistency
    patterns: "*.json"
  register: services_comparison

- name: Look for the backup configuration
  ansible.builtin.stat:
    path: /etc/lossless-mysql-ha/backup/stream.json
    get_checksum: false
  register: services_backup

- name: Check whether a manager on this host monitors the cluster
  ansible.builtin.include_role:
    name: lossless.mysql_ha.manager
    tasks_from: watched

- name: Reconfigure the manager
  ansible.builtin.include_role:
    name: lossless.mysql_ha.manager
  vars:
    manager_forget_clusters: false
  when: manager_watches.ours | length > 0

- name: Update the consistency checks
  ansible.builtin.include_role:
    name: lossless.mysql_ha.consistency
  when: services_comparison.files | length > 0

- name: Update the backup services
  ansible.builtin.include_role:
    name: lossless.mysql_ha.backup
  vars:
    __backup_continues: true
  when: services_backup.stat.exists
