---
major_changes:
  - backup - verification follows each scheduled backup. The default of ``backup_verification_on_calendar`` is ``after_backup``;
    a calendar expression works as before. ``mysql_ha_consistency_limits`` now applies to verification too.
  - Compressed or encrypted physical backups store files above 128 MiB in parts. A backup with parts or sparse files has manifest
    format 2, so update every host that reads the repository. Existing backups need no change.
  - Backups and restored copies leave a reserve for the binlog archiver, and stop before it would run out of disk space.
minor_changes:
  - backup - ``backup_verification_limits`` sets a throttle and a time budget, and ``backup_verification_compare_with`` a replica.
  - The options ``clone_timeout``, ``copy_timeout`` and ``start_timeout`` count seconds without progress, not the total time.
  - mysql_backup - ``threads`` limits only the load on the source. The new ``workers`` defaults to all cores of the backup host.
  - Restores unpack in one pass on all cores, and a restored copy gets up to half of the available memory.
  - Playbooks and ``mysql-ha backups`` show the progress of long jobs, with an estimate.
bugfixes:
  - The catalogue, retention and the off-site copy no longer read every file name of every backup.
  - A finished clone backup is kept when reading its tables times out.
  - Page-compressed tables stay sparse when a new backup is restored.
  - The time of a consistency check grew with the square of the number of tables, and it could not resume within a busy table.
  - An off-site transfer fails within two minutes when the remote goes down, instead of retrying silently.
  - With thousands of tables, a mydumper backup blocked DDL for minutes before it began.
  - The playbook ``backup`` could end before the restarted manager responded.
  - After retention, the time from the start of a timeline to its first backup was refused even if that backup had the same data.
