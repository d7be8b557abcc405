---
minor_changes:
  - >-
    backup role - the open binlog file is copied off-site in immutable increments by the new service
    ``lossless-mysql-ha-offsite-binlog``. ``backup_offsite_rpo`` (300 seconds) limits the off-site RPO, which the catalogue,
    ``mysql_ha_backup_offsite_rpo_seconds`` and the alert ``BackupOffsiteBehind`` report. Add a lifecycle rule for ``open/`` on the remote.
    ``backup_offsite_on_calendar`` now schedules only the full backups, unless ``backup_offsite_rpo`` is 0.
  - >-
    backup role - the entry point ``prepare_restore`` prepares a new backup host without any database host, and downloads what a
    recovery target needs.
  - backup role - a download replaces a repository that has no full backup, and adds to an earlier partial download.
bugfixes:
  - >-
    backup role - ``backup_offsite_bring_back=newest`` recorded the older binlog files as removed, and the next upload hid them from every
    later download.
  - backup role - an index upload that was interrupted by the loss of the backup host no longer makes the off-site copy unusable.
  - backup role - a damaged verification log on the remote no longer stops a download.
