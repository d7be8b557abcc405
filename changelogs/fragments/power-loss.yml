---
minor_changes:
  - lab - the faults ``power_loss`` and ``disk_lost`` and the drill ``power_loss`` discard unsynced writes, and tear or zero the ends of logs.
bugfixes:
  - server role - a power loss after a key rotation could lose the new key on all members, because MySQL never syncs the keyring. The
    file is now written synchronously, and mysqld does not start with one that is damaged or has lost its keys. Run ``site`` to apply this.
  - mysql_cluster - a recovery was reported as proven although the last primary's disk had been restored or its GTIDs reset. It is now
    refused with ``member_history_lost``. Syncing that was relaxed with ``SET GLOBAL`` before the outage makes it unproven,
    which the manager reports.
  - server role - after a power loss that tore the binlog inside a transaction, MySQL counted that transaction as executed although it
    had rolled it back. The pre-start check now removes the torn tail.
  - manager - a refused failover no longer waits for ``mysql-ha ack`` once its primary is healthy again, and the same refusal in a
    later incident runs the hooks again.
  - InnoDB Cluster - a relay log whose end a power loss had zeroed kept its member out of the group, and one member that could not join
    kept all others waiting, with writes blocked. The tail is now removed before mysqld starts, and the other members join first.
