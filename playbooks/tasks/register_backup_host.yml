---
# Tells the manager where the backup catalogue is. Run it after the role backup, with become, on the hosts
# query('lossless.mysql_ha.hosts', 'manager', optional=true, skippable=true). It does not start a stopped manager.
- name: Register the backup host with the manager
  ansible.builtin.include_role:
    name: lossless.mysql_ha.manager
    tasks_from: backup_host
