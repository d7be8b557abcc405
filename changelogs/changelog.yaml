---
ancestor: null
releases:
  0.1.0:
    changes:
      release_summary: Lossless semi-sync replication with proven failover and rejoin, witnesses, routing by VIP or HAProxy,
        zones and cities, InnoDB Cluster, consistency checks, backups with PITR, disaster recovery, upgrades and migration.
        The commits 8e4a526, 1e4ae68 and 2834d3e7 all carry this version.
    release_date: '2026-12-29'
  0.2.0:
    changes:
      breaking_changes:
        - Open port 8309 of the first control host to the database and witness hosts. The first ``site`` reissues every certificate
          and restarts the keepers and Routers.
        - Flow control is on, and slows commits if the replicas cannot keep up. ``mysql_ha_max_failover_lag=0`` turns it off.
        - With semi-sync, only the primary compresses its binlog. Allow for larger binlogs on replicas.
        - Update every host that reads the backup repository. 0.1.0 cannot read new backups with split or sparse files.
        - Add ``withdrawn`` to the ``outcomes`` of hooks that page.
        - A server without TLS is refused, and so are database hosts with different values of ``mysql_ha_cluster``. Replacing
          a missing CA needs ``server_tls_replace_ca``.
        - A ``migrate_in`` cutover waits until its findings are fixed or listed in ``mysql_ha_migration_accept``. The backup
          host must reach the witnesses' port.
        - Name an unreachable witness host in ``mysql_ha_restore_lost`` for ``restore_cluster``.
        - For Router logins without TLS, delete ``/etc/lossless-mysql-ha/router/key.pem`` and run ``router``.
        - 'From the earliest builds of 0.1.0: open ports 3307, 8008 and 8308 (``docs/security.md``), add a lifecycle rule
          for ``open/`` to the off-site store, and update scripts that match message text. A k of 3 or more counts as 2, and
          the manager honours ``lower_k`` in ``manager_cluster_defaults``.'
      bugfixes:
        - A failover could be ``proven`` although a replica or witness had lost acknowledged transactions, or lacked an unlogged
          import. So could a group recovery after the last primary's disk had been restored. These are refused.
        - A power loss could lose a new keyring key, or leave a torn binlog or relay log that stopped or misled a server.
          A failover after intact replicas have rebooted is now automatic.
        - A clone could overwrite commits that a shutdown had confirmed to clients. ``restore_cluster`` could delete unarchived
          relay logs without a copy.
        - A host that hung or lost power while its dump, consistency check or switchover with XA held the global read lock
          blocked commits for hours.
        - A running switchover or ``site``, or ``FLUSH`` on the replicas, could prevent a failover. A switchover could fail
          at full load, or disconnect a replica or leave no primary if a replication account was locked.
        - Writes stayed blocked when every replica needed a clone, and a table outside InnoDB prevented repairs.
        - A server that ``site`` cloned just after its start could be cloned twice, and then hang in its restart.
        - The files of an interrupted ``mysqld --initialize`` were taken for a complete server.
        - A promotion or migration enabled scheduled events that were disabled. A failed cutover could leave the source read-only.
        - The status stayed OK while a replica lagged or servers rejected connections, and said "survived without loss" while
          no proof was possible. A switchover's outage included its preparation.
        - While an overloaded primary missed polls, blocked commits could be shown as ``healthy``, and a partition went undetected.
        - A sidecar witness that returned from a failover with errant transactions never acknowledged again.
        - A stalled TLS handshake, or a high connection rate, kept a new certificate from reaching the admin interface.
        - A replaced CA did not reach the backup host, which stopped archiving. Retention could make the start of a timeline
          unrestorable by time.
        - With thousands of tables, the catalogue timed out, consistency checks took quadratic time, and a finished clone
          backup could be deleted.
      major_changes:
        - Flow control bounds the failover time at full load, and the status shows the expected time.
        - A zero-loss proof is withdrawn if the returning primary shows that a dropped transaction was acknowledged.
        - Certificates renew themselves. New playbooks are ``rebuild``, ``rolling_restart``, ``rotate_ca`` and ``migrate_back``.
        - Backups and restores use all cores, show their progress, and leave disk space for the binlog archiver. Verification
          has a throttle and a time budget, and can compare with a replica.
        - '``restore_cluster`` recovers unarchived transactions from witnesses and from the logs of stopped servers.'
        - '``site`` creates databases and users, and derives unset passwords from ``mysql_ha_secret``.'
      minor_changes:
        - 'New defaults: 32 to 64 applier workers, ``max_binlog_size`` of 128 MiB, and before 8.4 an ``innodb_io_capacity``
          of 2000 without hard disks. Verification follows each backup and uses ``mysql_ha_consistency_limits``. ``MemberBehind``
          fires at 30 s. With a write port, ``nf_conntrack_max`` is raised.'
        - '``clone_timeout``, ``copy_timeout`` and ``start_timeout`` count seconds without progress. ``threads`` of a backup
          limits only the load on the source.'
        - An old primary that cannot be rewound clones itself, unless ``server_automatic_clone`` is off.
        - A replica with differing rows serves no reads and is elected last. Priority no longer favours a replica whose applier
          lags.
        - The status warns of services of another version, expiring certificates, low disk space, unsuitable tables and accounts
          that bypass fencing.
        - Semi-sync accepts tables without a primary key. ``mysql_topology_info`` returns ``health`` and ``withdrawn_proofs``.
      release_summary: Proofs that hold after a power loss, failover at full load, backups of large databases, and certificates
        that renew themselves. To update from 0.1.0, run ``site``, then ``backup``. Stored data needs no conversion.
      security_fixes:
        - With PyMySQL before 1.2, a login could go without TLS.
        - A witness limits its sessions, and the CPU time that wrong passwords take.
    release_date: '2026-12-31'
