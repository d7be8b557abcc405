---
minor_changes:
  - InnoDB Cluster - the group service moves a primary on which clients cannot commit for ``mysql_ha_max_write_stall``, whatever the
    cause, once per ``innodb_cluster_cooldown``. It also moves one whose disk crawls, and takes out a secondary whose disk hangs.
  - mysql_cluster - ``state=failed_over`` with ``replace_primary`` replaces a live primary, as does the playbook ``failover`` with
    ``mysql_ha_replace_primary``. A switchover from a primary that does not commit is refused, and names that playbook.
  - InnoDB Cluster - ``mysql-ha failover`` replaces the primary, ``mysql-ha pause`` holds back the move of a live one, and
    ``mysql-ha ack`` ends the cooldown. A pause of all clusters includes InnoDB Clusters.
bugfixes:
  - InnoDB Cluster - the status is ``NOT_WRITABLE``, and names the cause, while the primary has no free connection, no Router reaches
    it, or the metadata are missing.
  - InnoDB Cluster - a member rejoins while clients fill ``max_connections``.
