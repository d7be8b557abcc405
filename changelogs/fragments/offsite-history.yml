---
minor_changes:
  - point_in_time, recover_table, recover_schema, restore_cluster - download a backup and its binlog that local retention has
    removed and the off-site copy still has. ``mysql-ha backups`` shows the off-site window.
  - backup - ``backup_keep_weekly``, ``backup_keep_monthly`` and ``backup_keep_yearly`` keep long-term full backups.
  - backup - ``backup_offsite_verification_on_calendar`` schedules a verification from the off-site copy alone.
  - backup - ``backup_offsite_bring_back=all`` now downloads every backup of the remote, which may need more disk space.
    ``retained`` downloads what ``all`` did before.
security_fixes:
  - backup - with a key, manifests, the binlog index and the open binlog file are signed, so objects that are added to the
    off-site copy cannot hide or replace a backup. Earlier backups restore as before, and are reported as not authenticated.
  - mysql_restore - a manifest can no longer set arbitrary mysqld options, or list an unencrypted file in an encrypted backup.
bugfixes:
  - backup - a file of a retained backup that the remote has expired is uploaded again, even if its manifest is still there.
