---
minor_changes:
  - Failover and switchover re-point read replicas once the new primary serves, and ``mysql_failover`` reports the outcome
    in ``read_replicas``. The manager re-points one that was unreachable. One that is ahead of the new primary is stopped.
  - The host variables ``mysql_ha_replication_delay`` and ``mysql_ha_never_promote`` (options ``replication_delay`` and
    ``never_promote`` of ``members``) add delayed replicas and members that are not elected.
  - mysql_rejoin - a replica whose errant transactions are only in its relay logs is not cloned. They are archived and
    the relay logs deleted (``way`` is ``discard``).
bugfixes:
  - Setting ``mysql_ha_acknowledges`` to ``false`` on a running member no longer ends in "no end after 1000 steps".
  - An asynchronous replica can no longer delay or veto an emergency failover, and the manager's dry run no
    longer counts it as a semi-sync replica of the next primary.
  - Errant transactions are found in relay logs too, and when a former primary is promoted again and reuses their GTIDs.
  - mysql_rejoin - two members with errant transactions no longer block each other.
