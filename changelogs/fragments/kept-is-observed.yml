---
bugfixes:
  - >-
    A failover could be ``proven`` although the only replica with the last commits had lost them, by ``RESET REPLICA``, a
    damaged relay log, or a power loss with ``mysql_ha_acknowledgement=memory``. It is now refused with
    ``transactions_discarded``, or with ``committed_transactions_missing`` if the manager saw more on the primary. Run ``site``:
    a replica that has restarted counts only with the new keeper and pre-start check.
  - >-
    After the loss of the primary and a reboot of intact replicas, the failover was refused. It is now automatic and proven. If
    the primary's host is up too, the manager gives its mysqld 30 s to start.
  - server role - a replica that had been primary a minute earlier waited 30 s for a dead primary before it started, and so did the failover.
  - status - the summary no longer says "survived without loss" while a failover could not be proven.
minor_changes:
  - The manager retries a refused failover as soon as a member returns.
