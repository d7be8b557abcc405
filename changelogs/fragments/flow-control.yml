---
major_changes:
  - Flow control slows the primary's commits when no candidate could apply its backlog within ``mysql_ha_max_failover_lag``. It is on by
    default, with 2 s, for semi-sync and for InnoDB Cluster. A cluster whose replicas fell behind at peak load now commits more slowly
    there; set the variable to 0 for the former behaviour (``docs/flow-control.md``).
minor_changes:
  - server role - ``server_replica_parallel_workers`` defaults to four for each CPU, from 32 to 64, instead of 4. Before MySQL 8.4,
    ``innodb_io_capacity`` is 2000 on hosts without hard disks. Explicit values win, and neither change restarts mysqld.
  - server role - an old primary that cannot be rewound, or not compared afterwards, clones itself if its extra transactions are proven
    unacknowledged. ``server_automatic_clone`` turns that off.
  - manager - the expected failover time is in the status, ``explain``, the page and the metrics, with the alert ``FailoverWouldBeSlow``.
  - manager - ``/check/APP/mysql/CLUSTER`` throttles batch jobs and gh-ost as freno does.
  - mysql_failover - a switchover slows commits until its target has caught up, for at most ``switchover_timeout`` (120 s).
    ``mysql-ha switchover`` prints its progress.
  - mysql_failover - priority and city no longer favour a replica whose applier is more than 1.25 s behind another candidate's.
bugfixes:
  - mysql_failover - the outage grew with the new primary's current binlog file, by several seconds for 1 GiB. A promotion now rotates
    it, and the role ``server`` sets ``max_binlog_size`` to 128 MiB, without a restart, unless you have set it.
  - mysql_failover - a switchover failed with ``writes_not_blocked`` when transactions of several statements competed for a row.
  - mysql_failover - an applier that stopped during the failover, as after ``START REPLICA UNTIL``, cost the whole ``stall_timeout``.
  - manager - a replica that is 30 s behind makes the status a WARNING, which stayed OK. ``MemberBehind`` fires at that lag too, instead of 300 s.
  - manager - the outage of a switchover no longer includes its preparation, during which writes continue.
  - server role - a rewound server was never verified while the application kept updating one of the rolled-back rows.
  - manager - a crash was detected 2 s late if a busy replica had missed the poll before it.
  - manager - a server that needed long to catch up waited up to two minutes more to be registered.
  - mysql_failover - a switchover at full load was refused because of short transactions that had queued for a row lock.
  - mysql_failover - the new primary's first commit waited seconds for a replica that had received less, and synced each event.
