---
minor_changes:
  - The primary's keeper now ends every binlog reader that asks for semi-sync without being a registered member, and reports
    ``foreign_acknowledger``. Other readers are not affected. Meanwhile ``clients`` in the heartbeat is 1000 or more.
  - An idle keeper needs less CPU. It notices a crash or shutdown of the primary at once, and a manual ``read_only`` within 0.1 s
    instead of one ``vip_tick``.
bugfixes:
  - A CDC client or forgotten replica with semi-sync could take the place of a stopped replica, keep an isolated primary's lease,
    and let it confirm commits that a proven failover lost.
  - A failover is no longer refused because MySQL counts a replica twice that has just reconnected.
  - The stop guard and ``restore_cluster`` end client sessions also while the data disk hangs.
