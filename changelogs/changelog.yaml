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
  0.3.0:
    changes:
      breaking_changes:
        - 'New default (haproxy and vip roles): new connections wait for about 15 s while there is no primary. ``haproxy_wait_for_primary=0``
          restores the old behaviour of HAProxy.'
        - 'New default (haproxy role): HAProxy checks every write port, and reports the results on the writer port plus
          3310 (8310), also on an application host. Open that port for the manager hosts. ``haproxy_report_port`` changes
          it, and 0 turns the report off.'
        - 'New default (keeper): the primary''s keeper ends every binlog reader that asks for semi-sync without being
          a registered member, and reports ``foreign_acknowledger``. Other readers are not affected. Meanwhile ``clients``
          in the heartbeat is 1000 or more.'
        - 'New default (manager): it no longer gives up after five failed attempts, and a failed failover needs no acknowledgement
          before the next one.'
        - 'New default (manager, InnoDB Cluster): a running primary is moved if clients cannot commit for 10 s. ``mysql_ha_max_write_stall=0``
          turns that off.'
        - 'New default (mysql-ha): it waits 10 minutes instead of 5 for a switchover, a failover or a member operation.'
        - 'New default (replication): semi-sync replicas, witnesses and clones connect to the admin port, so that clients
          which fill ``max_connections`` cannot block a failover, a rejoin or a backup. ``site`` grants ``SERVICE_CONNECTION_ADMIN``
          to their accounts, and re-points the replicas. Check firewall and traffic rules that identify replication by
          port 3306.'
        - 'New default (rolling_restart, upgrade and site): a semi-sync replica lets its readers finish before its restart,
          for at most ``mysql_ha_drain_timeout`` (5 minutes). ``mysql-ha-drain`` does the same by hand.'
        - 'New default (server role): if members have host names, the service ``lossless-mysql-ha-names`` keeps their
          addresses in ``/etc/hosts``, so that a failover does not depend on DNS. ``server_pin_addresses=false`` turns
          it off.'
        - 'New default (server role): the server''s packages are held, and needrestart leaves mysqld alone, so that no
          unattended upgrade restarts all members at once. Install MySQL updates with ``upgrade`` or ``rolling_restart``.
          The status reports them as ``update_pending``. ``mysql_ha_hold_packages=false`` restores the old behaviour.'
        - 'New default (switchover): the old primary is drained. New connections wait, and sessions end between their
          transactions. Readers no longer cause a refusal, and ``mysql_ha_long_writers`` waits for long writers or ends
          them. The keeper''s account gets ``FLUSH_TABLES``, and hosts with a VIP get the package ``nftables``.'
        - 'New default (switchover): the target warms its buffer pool first, for at most ``mysql_ha_warm_up_timeout``
          (30 s).'
        - 'New default (vip role): when the lease lapses, connections are suspended for up to 1 s before they are reset,
          and the VIP stays on its interface meanwhile. A restart of the keeper keeps them. The update to this release
          still resets them once.'
        - 'Read the security fixes: two of them may require new passwords or a new TLS key.'
        - backup - ``backup_offsite_bring_back=all`` now downloads every backup of the remote, which may need more disk
          space. ``retained`` downloads what ``all`` did before.
        - playbooks - a likely misspelt variable or an empty target stops a playbook that destroys data or moves the
          primary, including ``failover``. Run ``validate`` after the update, and list variables of your own in ``mysql_ha_ignore_variables``.
        - playbooks - a value that ``-e`` has cut at a space is refused, as is a placeholder such as ``YOUR_NAME`` for
          an operator.
        - server - mysqld's unit refuses to start it writable or without a required setting, whether an option file,
          a unit override or ``SET PERSIST`` is the cause. The status warns beforehand, and ``mysql-ha-settings`` runs
          the check by hand.
      bugfixes:
        - A CDC client or forgotten replica with semi-sync could take the place of a stopped replica, keep an isolated
          primary's lease, and let it confirm commits that a proven failover lost.
        - If a partition began while a replica was being registered, the next run could let that replica acknowledge the
          waiting membership record. The old primary then confirmed commits beside a successor on the other side, and they
          were lost.
        - A replica that an interrupted failover had re-pointed, and that the next run could not reach, acknowledged the commits
          of the new primary without being registered. So did an old primary that an interrupted switchover had demoted.
          Both now stay in the membership record.
        - After an override from another control host, the interrupted failover of the first host could report the same term
          as ``proven`` when it was resumed. The membership record now also names the operator who accepted the data loss.
        - With k=n, as in three servers with k=2, writes did not resume if the target or the old primary crashed during a
          switchover, even after it was back. The manager now re-points the replicas and makes the old primary writable.
        - The memory of the keeper grew in steps of 1 MiB, which the C library did not return to the system.
        - A failed clone backup, or a failed clone into a directory, reported that data had been dropped, although none was.
        - A value of ``binlog_group_commit_sync_delay`` that an operator set while flow control was adjusting it could be
          replaced by the previous one. The same applied to the other variables that the services change temporarily.
        - A resumed promotion left out a replica that had received commits still waiting on the elected server. The rejoin
          service could enable semi-sync on a replica that had been deregistered seconds before.
        - Before MySQL 9.6, a rewound primary stayed ``pending`` until the writes paused if a busy table had been created or
          altered around the failover. A server whose comparison stays inconclusive for 30 minutes, for whatever reason, is
          now cloned.
        - While commits were blocked, the keeper could send no out-of-band heartbeat for seconds, more often with distant
          replicas. If the primary died then, the failover was refused with ``semi_sync_unobserved``.
        - On MySQL 8.4, a ``TIME`` of 32 hours or more inside a ``JSON`` value stopped a table recovery, and an export shortened
          it.
        - On MySQL 8.0 and 8.4, a restore with ``mysql_ha_restore_replay=mysqlbinlog`` that ended with a ``CREATE TABLE ...
          SELECT`` succeeded without that table. It now fails, and names the default replay, which was not affected.
        - The memory of a keeper rose by several MiB over many changes of primary.
        - With PyMySQL 1.0, as on Debian 12, the services kept the sockets of refused logins open until the next garbage
          collection.
        - A backup, restore or migration step that crashes in the background names its log. It was reported as killed.
        - A failover is no longer refused because MySQL counts a replica twice that has just reconnected.
        - A failover that was killed while a replica fetched its backlog was refused with ``unsafe_settings`` when it
          was run again.
        - A hung or full disk under the keeper's status file, checkpoint or journal no longer stops it. A witness reports
          its status while its disk hangs.
        - A hung or full disk under the manager's history or journals no longer stops failure detection and failover.
        - After 1,000 newer entries, the manager's history dropped a failover that was not acknowledged, and a withdrawn
          proof that was not given up.
        - An unknown key in ``tls_requires`` of a user is refused. It used to require only TLS.
        - Convergence is no longer refused by its own lock after a member's address has changed from a host name to its
          IP address.
        - Every failover and switchover read all earlier failover journals of the cluster, which added about 3 s with
          10,000 of them. Finished journals are now listed in the file ``finished`` beside them, and are not read again.
          That file is only a cache.
        - Galaxy would have rejected the archive. ``make archive`` adds the repository's address, and the role ``drill``
          has a README.
        - InnoDB Cluster - a member rejoins while clients fill ``max_connections``.
        - InnoDB Cluster - a slow poll is no longer mistaken for a restart of mysqld. It could make a member rejoin after an operator
          had stopped Group Replication on it.
        - InnoDB Cluster - the history records a primary that crashed and restarted within seconds as ``dead``. It was recorded
          as ``degraded``, or as a planned change.
        - InnoDB Cluster - the status is ``NOT_WRITABLE``, and names the cause, while the primary has no free connection,
          no Router reaches it, or the metadata are missing.
        - Playbooks and the automatic rejoin keep ``replication_heartbeat_period`` when they connect a replica.
        - Removing a VIP that has just expired is no longer an error, and the keeper's errors end with their cause.
        - The expiry check of certificates was off by the UTC offset of the controller.
        - The manager's settings refuse NaN, infinity and, in a new file, control characters; ``preferred_zone`` ignores
          case.
        - The status could show blocked writes as available while a lagging replica was catching up.
        - The status could say ``no failover possible`` throughout a write outage, because of a replica that had since returned.
        - The status is no longer healthy while the primary refuses connections, an account has reached a limit or has
          an expired password, or a proxy cannot reach the primary.
        - The status names the observed cause of blocked commits and one command, instead of a list of possible causes.
        - The stop guard and ``restore_cluster`` end client sessions also while the data disk hangs.
        - With ``binlog_encryption``, an old primary with extra transactions could not rejoin, a false proof was not
          withdrawn, and a restarted replica did not count in a failover. Encrypted binlogs and relay logs are now read
          with the keyring file or a key program, and otherwise binlogs through the running server (``docs/encrypted-binlogs.md``).
        - Writes resume by themselves after a semi-sync acknowledgement was lost. For that, the keeper adds rows with
          term 0 to ``lossless_ha.heartbeat``.
        - '``migrate_in`` expects bare hosts to get the MySQL release of the backup host. It assumed the newest one,
          and refused CLONE although a mirror offered the source''s release.'
        - '``site`` lists the obstacles to adopting running servers before it changes one, and the primary takes writes
          again directly after its restart. A refusal used to leave it read-only. Accounts with a host name, which the
          restart locked out, are now an obstacle.'
        - backup - a file of a retained backup that the remote has expired is uploaded again, even if its manifest is
          still there.
        - keeper - a VIP that expired on an overloaded host is no longer reported as removed by another process.
        - manager - a replica whose applier is stopped is no longer shown as replicating without lag.
        - manager - the first poll could report members as unreachable whose login had not finished yet.
        - manager, witness, consistency and router roles - they create their group on hosts with ``USERGROUPS_ENAB no``.
        - mysql_replication - a run that removed the sidecar witnesses missed one whose server had lost its data, and
          that sidecar went on acknowledging.
        - A sidecar witness that was down while its server became a read replica acknowledged again when it returned. A
          witness now reads the membership record before it reconnects.
        - mysql_replication - repair a schema ``lossless_ha`` that was dropped, emptied or replaced by the cluster's
          own dump, with a higher term, and resume appliers that a dump of all databases has stopped. The status names
          this damage.
        - rejoin - a server that had committed transactions without a GTID rejoined as healthy, and could be promoted
          or backed up. They are now errant, including those that are still in a replica's binlog at the update.
        - rejoin - an old primary that crashed at the end of a switchover did not rejoin while the new primary needed its
          acknowledgement, so writes waited for an operator.
        - server - a ``server_memory_fraction`` of 60 asked for 60 times the memory. It is refused; write ``0.6`` or
          ``60%``.
        - server - with ansible-core 2.19 or later, an exception in the module that starts mysqld was not reported.
        - server - after a package such as ``libmariadb3`` had repointed ``my.cnf``, mysqld restarted writable and without
          GTIDs.
        - server - loading a renewed certificate could fail after a stalled TLS handshake had been killed.
        - server role - MySQL 8.4 refused to reload a certificate of your own whose intermediate CA was only in the certificate
          file.
        - server role - ``lower_case_table_names`` works on new Debian hosts, whose package initializes the data directory.
        - server role - a deployed host no longer needs the vendor's server.
        - server role - a named ``default_time_zone`` is refused for a new or stopped server, instead of causing a restart
          loop.
        - server role - a new or empty directory for the binlog or the relay log is given to ``mysql``, and another unwritable
          one is refused.
        - vip role - a client that reconnected just as the VIP was released could wait for a reply until its own timeout.
      major_changes:
        - A switchover warms up its target and drains the old primary, and new connections wait for the new one. Pools
          rarely see an error.
        - The collection runs on ansible-core 2.16 and later, with or without ``jinja2_native``. The playbooks refuse
          an older release (``docs/controller.md``).
        - The manager moves a running primary on which clients cannot commit, whatever the cause. The new verdict is
          ``writes_stalled``.
        - The playbook ``last_server`` lets any one surviving server take writes alone, until a replica has caught up.
        - '``mysql_ha_standby_city`` makes a city an asynchronous standby. The playbook ``move_city`` moves the primary
          there without loss, ``promote_standby`` promotes it by force, and ``rejoin_city`` reports the lost rows and
          rejoins the other city.'
      minor_changes:
        - A failover prefers a replica whose keeper works, and does not wait for a stalled replica that the quorum does
          not need.
        - After an unproven promotion, ``rejoin_city`` and ``rejoin`` also report the lost rows that a witness or sidecar
          has.
        - "``mysql_ha_backup_key`` alone turns on backup encryption. ``backup_key_file`` then defaults to
          ``/etc/lossless-mysql-ha/backup.key``."
        - An idle keeper needs less CPU. It notices a crash or shutdown of the primary at once, and a manual ``read_only``
          within 0.1 s instead of one ``vip_tick``.
        - Backup keys, password files and token files may begin with a byte order mark.
        - Drills create their lab with MySQL 8.4 on Debian 12, and the release check uses that platform. ``LAB_MYSQLD=9.7``
          selects Debian sid.
        - Entries of ``mysql_ha_users`` take ``plugin``, and a list for ``priv``. A name or password that YAML has made
          a number gets a warning.
        - InnoDB Cluster - ``mysql-ha failover`` replaces the primary, ``mysql-ha pause`` holds back the move of a live
          one, and ``mysql-ha ack`` ends the cooldown. A pause of all clusters includes InnoDB Clusters.
        - InnoDB Cluster - the group service moves a primary on which clients cannot commit for ``mysql_ha_max_write_stall``,
          whatever the cause, once per ``innodb_cluster_cooldown``. It also moves one whose disk crawls, and takes out
          a secondary whose disk hangs.
        - On RHEL 8 and 9, ``mysql_ha_rhel_python=python3.12`` moves all services from the retired ``python3.11``.
        - Rejoin archives and saved bytes of encrypted logs are encrypted. The new command ``mysql-ha-decrypt`` prints
          them.
        - The keeper of a primary asks every server for its term once a second, and fences its own after a forced promotion.
        - The keeper tests the write port and each VIP every second, and needs much less CPU while idle.
        - The manager fences an old primary whose keeper is not running.
        - The playbook ``support_bundle`` collects the status, settings and logs of all hosts, without secrets or rows.
        - The playbook ``uninstall`` removes the collection, and leaves MySQL running with its data.
        - The refusal ``may_be_acknowledged`` counts the archived row changes by table, and names transactions that were
          not decoded.
        - The roles warn of secrets, passwords and tokens that are easy to guess.
        - The runbook is indexed by the headlines of ``mysql-ha status``, and the alerts link to its new sections.
        - The status shows the RPO of the standby city, as do ``mysql_ha_cluster_standby_rpo_seconds`` and the alert
          ``StandbyBehind``.
        - Unless all is well, the first line of a playbook's topology summary ends with the manager's headline for that
          state.
        - Values inside the manager's settings, assertions, consistency runs and backup schedules take units and the
          usual spellings. An error names the variable, the key, the value and the nearest valid name.
        - With ``binlog_encryption``, the role ``server`` sets ``source_verify_checksum`` in the option file, without
          a restart, and refuses a server that has no keyring. The status has the new warnings ``binlog_recovery_unverified``
          and ``binlog_key_unavailable``.
        - Your own certificates and ``mysql_ha_ca`` are checked on the controller (key, chain, dates, names, usage) before
          any is installed.
        - '``make soak`` runs a week of operation, and plots what could grow. For the rounds of combined faults, run
          ``make drill SCENARIO=soak``; with ``DRIVER=`` or ``ROUND_SEED=``, ``make soak`` still runs those.'
        - '``migrate_in`` and ``migrate_back`` accept and compare tables without a primary key, except for an InnoDB
          Cluster.'
        - '``mysql-ha failover``, ``mysql_ha_replace_primary`` and the option ``replace_primary`` of ``mysql_failover``
          replace a running primary, with the full proof. The history shows the command with the trigger ``failover``.'
        - '``mysql-ha``, health checks and round trips accept the same durations, such as ``90``, ``500ms`` and ``1h30m``.'
        - '``mysql_ha_databases`` and ``mysql_ha_users`` use the collection ``ansible.mysql``, or else ``community.mysql``
          3.10 or later.'
        - '``mysql_ha_failure_timeout`` (0.8 to 60 s, default 2) derives the lease, heartbeats, manager thresholds and
          health checks.'
        - backup - ``backup_keep_weekly``, ``backup_keep_monthly`` and ``backup_keep_yearly`` keep long-term full backups.
        - backup - ``backup_offsite_verification_on_calendar`` schedules a verification from the off-site copy alone.
        - manager - the API can listen with TLS (``manager_https_address``, off by default; ``mysql-ha --ca-file``) and
          accepts named tokens (``manager_tokens``). ``mysql-ha history`` and ``/api/recoveries`` list who asked for
          each change, and from where. The role installs the package ``openssl``.
        - manager - the expiry metric and its alerts cover the certificate of the HTTPS listener.
        - monitoring - a new playbook that writes a Prometheus scrape configuration, and deploys mysqld_exporter (``mysql_ha_exporter_port``).
        - mysql_cluster - ``state=failed_over`` with ``replace_primary`` replaces a live primary, as does the playbook
          ``failover`` with ``mysql_ha_replace_primary``. A switchover from a primary that does not commit is refused,
          and names that playbook.
        - playbooks - unknown variables, misspelt groups, one-run permissions in the inventory and numbers such as ``4:00``
          get a warning.
        - point_in_time, recover_table, recover_schema, restore_cluster - download a backup and its binlog that local
          retention has removed and the off-site copy still has. ``mysql-ha backups`` shows the off-site window.
        - router role - ``mysql_ha_connection_sharing`` shares server connections. With semi-sync it deploys Router,
          and idle connections survive.
        - server - on Debian and Ubuntu, the alternative ``my.cnf`` is set to manual mode. Neither this nor the check
          needs a restart.
        - validate - the new playbook checks an inventory without contacting a host.
        - variables - durations and sizes take units (``2s``, ``7d``, ``10G``), and the write and health ports take ``off``.
          Bare numbers keep their meaning. A role's variable takes a unit in the inventory only.
      release_summary: Failover from a primary that runs but takes no writes, switchovers that drain their clients, a
        standby city, and support for ansible-core 2.16. To update from 0.2.0, run ``validate``, ``site``, then ``backup``.
        Stored data needs no conversion.
      security_fixes:
        - A host's fact ``os_family`` can no longer name a path on the controller, and results for the next AWX job contain
          no Jinja.
        - A private key inside ``mysql_ha_tls_cert`` or ``mysql_ha_tls_ca_cert`` was installed in a file that every user
          of the host could read. It is now left out. If you supplied such a file, replace the key.
        - A restore of a dump no longer passes stored programs through the ``mysql`` client, which could run a part of
          a body as root.
        - Any MySQL account could block a failover, or fake a keeper's signal, by taking a named lock. A run now kills
          such sessions. Run ``site`` to give the accounts of the manager and the keeper the read access that this needs.
        - The CA no longer signs a name from a host's facts that belongs to another host or to an endpoint, nor a subject
          that the host has chosen. A certificate with such a name is reissued, which restarts a Router.
        - The command ``mysql-ha`` and Router's health check no longer import Python files from the working directory.
        - The group, rejoin, renewal and HAProxy units have bounded capabilities from their next start.
        - '``migrate_in``, ``migrate_back`` and seeding from a backup no longer give the backup host the admin password.
          After the copy, a migration runs on the first primary, with a checkpoint in ``/var/lib/lossless-mysql-ha-migration``.
          If you have used them with an earlier release, rotate the admin, reconcile and replication passwords. In your
          own tasks, set ``restored.login_password`` of ``mysql_clone``.'
        - backup - with a key, manifests, the binlog index and the open binlog file are signed, so objects that are added
          to the off-site copy cannot hide or replace a backup. Earlier backups restore as before, and are reported as
          not authenticated.
        - manager - idle connections no longer cause status 503.
        - mysql_host_files - as root, it refuses an unprivileged user's link to a file of another user. A link in the
          keyring directory gave its target to ``mysql``.
        - mysql_restore - a manifest can no longer set arbitrary mysqld options, or list an unencrypted file in an encrypted
          backup.
        - restore_cluster - the backup host receives password hashes instead of the passwords of all accounts.
    release_date: '2027-01-08'
