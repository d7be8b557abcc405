---
release_summary: >-
  The first release: MySQL high availability with lossless semi-synchronous replication (RPO 0), failover with a
  zero-loss proof, rejoin of the old primary, point-in-time recovery (PITR), and fault drills that check the proof.
major_changes:
  - >-
    site - idempotent playbook that builds a lossless cluster with automatic failover from empty hosts, a running
    asynchronous pair, or a drifted cluster. Supports MySQL 8.0.26 and later, 8.4 and 9.x.
  - >-
    manager - service that monitors any number of clusters and replaces a primary that is down, hung, partitioned or out
    of disk space. It has a status page, Prometheus metrics and the CLI ``mysql-ha``.
  - >-
    mysql_failover - planned switchover and emergency failover. It proves that no acknowledged transaction is lost, or
    refuses and lists all reasons.
  - >-
    vip - a lease moves the virtual IP address (VIP) with the primary, and an old primary is fenced on its own host.
  - >-
    mysql_rejoin - rejoins an old primary. Its unacknowledged transactions are archived, then undone by a binlog rewind
    or a clone. The pre-start check of the role ``server`` usually does this automatically.
  - >-
    mysql_clone - clones and verifies a server, and shows the progress. The playbooks ``add_replica`` and
    ``replace_server`` use it to seed from a member or the newest backup.
  - >-
    mysql_cluster, mysql_router - InnoDB Cluster with MySQL Router on each application host, without MySQL Shell. Builds
    from empty hosts, or migrates from and to semi-sync. After an outage it restarts automatically from the member that
    has all transactions.
  - >-
    extensions - AWX job templates with surveys, a rulebook for the manager's signed hooks, Prometheus alert rules and a
    Grafana dashboard.
  - >-
    mysql_member - takes a member out of service for maintenance and brings it back.
  - >-
    mysql_consistency - compares the rows of a primary and its replicas independently of replication, once or on a
    timer, and runs business assertions.
  - >-
    mysql_backup - takes full backups with clone, mydumper or mysqldump, with an exact GTID set and row counts.
  - >-
    mysql_binlog_stream - continuously archives and verifies the binlog on a backup host, across disconnects and
    failovers, natively or with ``mysqlbinlog``. Finds who dropped, truncated or changed a table.
  - >-
    backup - playbook and role for a backup host, with timers, retention by PITR window, separate users for writing,
    reading and removal, and off-site copies with ``rclone``. The manager shows the PITR window on its page, in the CLI
    and as metrics.
  - >-
    mysql_restore, point_in_time - point-in-time recovery to any second, into a separate server on the backup host.
  - >-
    recover_table - restores one table into a staging table, compares it with the live one, and swaps, merges or exports
    it on request.
  - >-
    restore_verification - restores a full backup every night, compares every row with the live primary, and reports the
    restore time.
  - >-
    upgrade, change_passwords - playbooks for a rolling upgrade within the release series and for password rotation,
    while writes continue.
  - >-
    failover_drill - playbook that injects a fault under load and checks every guarantee.
