---
minor_changes:
  - mysql_restore - ``restored.prepared_xa`` lists the XA transactions that are prepared at the target.
  - >-
    mysql_account - the duties ``admin``, ``manager``, ``backup`` and ``group`` get ``XA_RECOVER_ADMIN``. Run ``site``
    and ``backup`` to grant it.
bugfixes:
  - >-
    mysql_backup, mysql_restore - a dump taken while an XA transaction was prepared could not be restored past its commit.
    Dumps now store such transactions, and a restore of an older dump takes them from the archived binlog.
  - mysql_restore - skipping only one half of an XA transaction is refused with ``xa_half_skipped``.
  - >-
    mysql_failover - a switchover blocks ``XA COMMIT`` on the old primary, which MySQL accepts under ``super_read_only``.
    It could return OK without reaching the new primary.
  - mysql_clone, mysql_rejoin - prepared XA transactions on the recipient no longer make a clone fail.
  - mysql_binlog_stream - the search missed the statements in a binlog file of less than 516 bytes.
