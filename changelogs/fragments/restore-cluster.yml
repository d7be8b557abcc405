---
minor_changes:
  - >-
    restore_cluster - new playbook that rebuilds a semi-sync cluster or an InnoDB Cluster from its backups, rolls a live
    cluster back, or copies it as another cluster. It uses the new modules ``mysql_restore_cluster`` and ``mysql_restore_member``.
  - >-
    add_replica - a survivor of a restored cluster that is listed in ``mysql_ha_expendable`` gets a new ``server_uuid``. Other
    playbooks refuse it with ``server_retired``.
bugfixes:
  - manager - the status, ``mysql-ha backups`` and the backup metrics now include InnoDB Clusters.
