---
major_changes:
  - >-
    A new service on each database host, ``lossless-mysql-ha-integrity``, finds missing and truncated tablespaces, corrupt pages and
    holes in the GTID set. A damaged member serves no reads, is elected last, and is neither a donor nor a backup source. A damaged
    primary is switched away from. See ``docs/damage.md``.
  - >-
    Every clone and every physical backup checks each page. Each member checks its own pages within ``mysql_ha_page_check_period``, and
    at once with ``mysql_ha_consistency_modes=pages``. Restore verification validates secondary indexes.
minor_changes:
  - The status and a switchover report the variables in which the members differ. ``mysql_ha_per_host_settings`` lists exceptions.
  - >-
    The status is CRITICAL as soon as every applier has stopped with an error, and names the GTID, the table and the error. Semi-sync replicas
    and restores apply such a transaction row by row, which passes MySQL bug 115741. Otherwise ``failover`` can archive and skip it, with
    ``mysql_ha_skip_transaction``. The catalogue claims no PITR across it, and a full backup starts.
    Run ``site`` and ``backup`` for this.
  - The alert ``MemberDamaged``, and the metrics ``mysql_ha_member_damaged`` and ``mysql_ha_member_pages_checked_time_seconds``.
breaking_changes:
  - >-
    A replica with physical damage is now rebuilt automatically. To keep that for an operator, set
    ``mysql_ha_automatic_rebuild: false`` before you run ``site``.
  - >-
    The Performance Schema is required, because without it a foreign acknowledger is not seen. If ``performance_schema`` is off, or
    ``performance_schema_max_thread_instances`` is limited, remove that option and restart the servers.
bugfixes:
  - A clone from a donor that had lost a table erased that table on the recipient. It is now refused.
  - Old binlogs that were removed or compressed by hand stopped the rejoin of their server, and the binlog archiver.
  - A protected option without a value, such as ``skip_networking``, passed the check of ``server_settings``.
  - The automatic clone of a rejoining server could choose a witness host as its donor.
