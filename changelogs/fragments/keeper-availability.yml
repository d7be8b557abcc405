---
minor_changes:
  - "``mysql_ha_failure_timeout`` (0.8 to 60 s, default 2) derives the lease, heartbeats, manager thresholds and health checks."
  - The keeper tests the write port and each VIP every second, and needs much less CPU while idle.
bugfixes:
  - Writes resume by themselves after a semi-sync acknowledgement was lost. For that, the keeper adds rows with term 0 to
    ``lossless_ha.heartbeat``.
  - A hung or full disk under the keeper's status file, checkpoint or journal no longer stops it. A witness reports its status
    while its disk hangs.
  - Removing a VIP that has just expired is no longer an error, and the keeper's errors end with their cause.
  - Playbooks and the automatic rejoin keep ``replication_heartbeat_period`` when they connect a replica.
