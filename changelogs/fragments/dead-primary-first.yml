---
bugfixes:
  - mysql_failover - a switchover that waited for its target kept the cluster lock after the primary had died, so no failover ran. It now
    ends with ``primary_lost``, and leaves all replicas on the primary while the target catches up.
  - mysql_failover - a switchover no longer fails if the old primary is lost after the new one accepts writes.
  - mysql_replication, mysql_member, mysql_clone - a run that holds the cluster lock ends with ``primary_lost`` when the primary refuses
    connections or does not respond for 2.5 s, instead of holding up the failover.
  - server role - the pre-start check did not wait for a slow failover, and the old primary then needed a clone instead of a rewind.
  - mysql_failover - a switchover whose target stays more than ``block_budget`` behind ends with ``target_behind`` before it blocks writes.
  - mysql_member, manager - the fault tolerance no longer says "survived without loss" while a failover could not be proven lossless.
