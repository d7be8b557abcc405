---
bugfixes:
  - >-
    mysql_replication, mysql_failover - a server that a killed run left with ``read_only`` but without
    ``super_read_only`` can be made a replica. Every run used to stop there with "it is writable".
  - >-
    mysql_replication, mysql_member - a run that is killed while it enables semi-sync on a replica no longer leaves one
    that seems to acknowledge but does not.
  - >-
    mysql_replication - a replication delay that is removed from the inventory while the replica is unreachable is
    removed by the next run. The manager used to register that replica with its delay.
  - >-
    mysql_replication, mysql_rejoin - with three or more semi-sync replicas, one that a failover stopped is no longer
    attached to the old primary while a promotion cannot be ruled out. The refusal is ``primary_in_doubt``.
  - >-
    A failover whose only semi-sync replica restarts before the first commit now completes when that replica is back.
  - >-
    A primary that is cut off during a switchover, and then replaced by a failover, rejoins without a restart.
  - >-
    A failover no longer re-points a replica that another run has started meanwhile, and that has received unacknowledged
    transactions. It kept them unnoticed.
  - mysql_failover - a primary that is missing from ``members`` no longer causes a traceback.
