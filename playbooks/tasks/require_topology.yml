---
# Ends the run if the inventory describes the other topology. It connects to no host.
# Variables: required_topology (semi_sync or innodb_cluster), required_instead (what to do instead), required_unless_set
# (optional: a variable whose presence is enough, because a group may have been deployed with -e mysql_ha_innodb_cluster).
- name: Check the topology in the inventory
  ansible.builtin.assert:
    that: >-
      query('lossless.mysql_ha.hosts', 'control', skippable=true, topology=required_topology) | length > 0
      or (required_unless_set is defined
          and (query('ansible.builtin.varnames', '^' ~ required_unless_set ~ '$') | length > 0
               or groups.all | map('extract', hostvars) | select('contains', required_unless_set) | list | length > 0))
    fail_msg: >-
      {{ 'This playbook is for semi-sync, but the inventory describes an InnoDB Cluster (mysql_ha_innodb_cluster is true).'
         if required_topology == 'semi_sync'
         else 'This playbook is for an InnoDB Cluster, but the inventory describes semi-sync (mysql_ha_innodb_cluster is false).' }}
      {{ required_instead }}
      {{ 'If the cluster was deployed with -e mysql_ha_innodb_cluster=true, add that here too.' if required_unless_set is defined else '' }}
      Nothing was changed.
    quiet: true
  run_once: true
