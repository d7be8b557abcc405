---
# What each playbook is asked for one run. AWX's surveys are made of it; docs/variables.md has all variables.
argument_specs:
  site:
    short_description: Deploy or converge a semi-sync cluster
    options:
      mysql_ha_expendable:
        description: Members whose data may be replaced by a clone
        type: str
      mysql_ha_restart_primary:
        description: May a primary be restarted?
        type: bool
  status:
    short_description: Say what the cluster is
    options: {}
  switchover:
    short_description: Move the primary while all is well
    options:
      mysql_ha_primary:
        description: Who is to be primary; auto chooses
        type: str
  failover:
    short_description: Replace a primary that is dead
    options:
      mysql_ha_primary:
        description: Who is to be primary; auto chooses
        type: str
      mysql_ha_accept_data_loss:
        description: Your name, to go on although transactions may be lost
        type: str
      mysql_ha_lower_k:
        description: When too few acknowledgers are left
        type: str
        choices: [never, to_remaining]
  rejoin:
    short_description: Bring the old primary back
    options:
      mysql_ha_returning:
        description: The server that comes back
        type: str
        required: true
      mysql_ha_way:
        description: How
        type: str
        choices: [auto, rewind, clone]
      mysql_ha_given_up:
        description: Transactions that you give up (a GTID set)
        type: str
  add_replica:
    short_description: Make a new server a member
    options:
      mysql_ha_new:
        description: The new server, which is in the inventory
        type: str
        required: true
      mysql_ha_seed:
        description: Where its data come from
        type: str
        choices: [clone, backup]
      mysql_ha_donor:
        description: The member to copy; empty chooses
        type: str
  replace_server:
    short_description: Replace a server that is gone for good
    options:
      mysql_ha_old:
        description: The server that is replaced
        type: str
        required: true
      mysql_ha_new:
        description: The new server, which is in the inventory
        type: str
        required: true
      mysql_ha_seed:
        description: Where its data come from
        type: str
        choices: [clone, backup]
      mysql_ha_donor:
        description: The member to copy; empty chooses
        type: str
  upgrade:
    short_description: Install the newest release of the series
    options: {}
  change_passwords:
    short_description: Take over the passwords of the credential
    options: {}
  manager:
    short_description: Install or update the manager
    options: {}
  haproxy:
    short_description: Install or update HAProxy
    options: {}
  backup:
    short_description: Install or update the backups
    options: {}
  point_in_time:
    short_description: Bring any second back on the backup host
    options:
      mysql_ha_restore_table:
        description: What happened to this table (schema.table)?
        type: str
      mysql_ha_restore_before:
        description: As it was before this transaction (uuid:number)
        type: str
      mysql_ha_restore_until:
        description: Or at this moment (2026-12-23 14:00:00, UTC)
        type: str
      mysql_ha_restore_state:
        description: absent removes the copy
        type: str
        choices: [present, absent]
  recover_table:
    short_description: Put one table of the past beside the live one
    options:
      mysql_ha_restore_table:
        description: The table (schema.table)
        type: str
        required: true
      mysql_ha_restore_before:
        description: As it was before this transaction (uuid:number)
        type: str
      mysql_ha_restore_until:
        description: Or at this moment (2026-12-23 14:00:00, UTC)
        type: str
      mysql_ha_recover_action:
        description: What becomes of it
        type: str
        choices: [compare, merge, swap, export, discard]
  restore_verification:
    short_description: Restore a backup and compare it
    options:
      mysql_ha_verify_backup:
        description: The backup's name; empty takes the next in turn
        type: str
  consistency:
    short_description: Compare the primary with its replicas
    options:
      mysql_ha_consistency_include:
        description: Only these tables (schema.table, with commas)
        type: str
  consistency_service:
    short_description: Install the timers that compare
    options: {}
  failover_drill:
    short_description: Inject a fault under load and judge the failover
    options:
      drill_scenario:
        description: The fault
        type: str
        required: true
        choices: [switchover, primary_crash, primary_hang]
  innodb_cluster:
    short_description: Deploy or change an InnoDB Cluster
    options:
      mysql_ha_primary:
        description: Who is to be primary; auto chooses
        type: str
      mysql_ha_remove:
        description: Members that leave
        type: str
      mysql_ha_expendable:
        description: Members whose data may be replaced by a clone
        type: str
      mysql_ha_migrate:
        description: May servers that are in use become a group?
        type: bool
  router:
    short_description: Install or update the Routers
    options:
      router_upgrade:
        description: Install the newest release?
        type: bool
        required: true
  recover_cluster:
    short_description: Make an InnoDB Cluster serve again
    options:
      mysql_ha_accept_data_loss:
        description: Your name, to go on although transactions may be lost
        type: str
      mysql_ha_expendable:
        description: Members whose data may be replaced by a clone
        type: str
  cluster_drill:
    short_description: Make a fault in an InnoDB Cluster under load
    options:
      drill_scenario:
        description: The fault
        type: str
        required: true
        choices: [primary_crash, primary_hang]
  dissolve_cluster:
    short_description: Go back from an InnoDB Cluster to semi-sync
    options: {}
