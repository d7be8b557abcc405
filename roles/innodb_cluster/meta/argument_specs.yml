---
argument_specs:
  main:
    short_description: Configure the database hosts as one InnoDB Cluster
    description:
      - Run it on all database hosts in one play, after the role C(server) with C(mysql_ha_innodb_cluster).
      - Runs the preflight checks, stops the semi-sync services, creates the cluster, and installs the group service,
        which writes the heartbeat, takes a member with a full disk out of the group, and rejoins it after a fault.
    options:
      innodb_cluster_state:
        description:
          - V(absent) dissolves the cluster, and leaves all servers read-only.
        type: str
        choices: [present, absent]
      innodb_cluster_settings:
        description:
          - Group Replication variables, in the format of M(lossless.mysql_ha.mysql_cluster).
        type: dict
      innodb_cluster_writers:
        description:
          - The account that writes to each schema, and its member, in the format of that module.
        type: list
        elements: dict
      innodb_cluster_max_lag:
        description:
          - Seconds of replication lag above which Router stops using a secondary, and closes its connections to it.
            V(0) sets no limit.
        type: float
      innodb_cluster_cooldown:
        description:
          - Seconds after the group service has moved a stalled primary in which it does not move the next one.
        type: float
      innodb_cluster_keep_address:
        description:
          - Whether the VIPs stay on the current primary, for applications without a Router. They do not move after an
            election.
        type: bool
      innodb_cluster_mysqlsh_user:
        description: >-
          The administrator account with which MySQL Shell writes the metadata, if the control host has MySQL Shell.
        type: str
      innodb_cluster_mysqlsh_password:
        description: That administrator's password.
        type: str
        no_log: true
  cluster:
    short_description: Only converge the group, without changing its hosts
    description:
      - Used by the playbook C(rebuild).
    options: {}
