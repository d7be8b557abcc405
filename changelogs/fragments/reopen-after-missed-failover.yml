---
bugfixes:
  - >-
    rejoin, manager - a restarted primary becomes writable although a member that missed an earlier failover still has
    unacknowledged transactions of the old primary. They were taken for a new promotion (``promotion_begun``).
