---
major_changes:
  - Witnesses acknowledge commits after one fsync for all that has arrived, and have no database. One beside each replica
    (``mysql_ha_acknowledgement`` set to ``witness``) raises the commit rate; one on its own host (group ``mysql_witness``)
    gives two database servers automatic failover. See ``docs/witness.md``.
bugfixes:
  - A migration to InnoDB Cluster, a clone, a restore and ``migrate_in`` no longer fail when a replication thread takes more
    than two seconds to stop.
  - An InnoDB Cluster member rejoins by itself after a full disk has cut off its relay log.
