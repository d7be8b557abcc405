---
major_changes:
  - Certificates renew themselves. Open port 8309 of the first control host to the database and witness hosts. The next ``site``
    reissues every certificate once, which restarts the Routers (``docs/certificates.md``).
  - With semi-sync, only the primary compresses its binlog, so that CDC tools can read a replica's. Allow for larger binlogs on replicas.
    ``mysql_ha_binlog_compression`` turns it off on the primary too.
minor_changes:
  - New playbooks ``rebuild``, ``rolling_restart`` and ``rotate_ca``.
  - Passwords that are not set are derived from ``mysql_ha_secret``, and ``mysql_ha_ca`` restores a lost CA.
  - site - creates ``mysql_ha_databases`` and ``mysql_ha_users``, and prints how to connect.
  - The status warns of expiring certificates, low disk space, unsuitable tables, accounts that bypass fencing, and readers of a compressed
    binlog; see ``mysql_ha_ignore_warnings``. The alerts ``CertificateExpiresSoon``, ``CertificateExpiresNow`` and ``DiskSpaceLow`` are new.
  - A replica whose rows a consistency check has found to differ serves no reads, and is elected last. For that, ``lossless_reconcile``
    may write to ``lossless_ha.differing_table``.
bugfixes:
  - When every replica needed a clone, writes were blocked and every repair was refused.
  - A promotion or a migration enabled scheduled events that were disabled, and a promotion left those of ``root`` disabled.
  - A ``FLUSH`` statement on the replicas prevented a failover.
  - site - a replaced CA did not reach the backup host.
  - manager - the status stayed OK while the servers rejected its new connections, as after their certificates had expired.
  - manager, layout - an InnoDB Cluster was taken for semi-sync if ``mysql_ha_innodb_cluster`` was set only for the database hosts.
