---
breaking_changes:
  - >-
    ``backup`` refuses ``backup_offsite_remote`` without a key, because the rows would leave the site unencrypted and unsigned. Set
    ``mysql_ha_backup_key``, or ``backup_offsite_allow_unencrypted: true``. Until then, uploads continue and the status warns.
security_fixes:
  - >-
    With the documented lifecycle rules and a short Object Lock, the upload account could destroy off-site backups. Set the lock's default
    retention to at least the longest expiration (``docs/backup-offsite.md``).
bugfixes:
  - >-
    Retention removed almost every backup if the clocks of the primary and the backup host both jumped ahead. A backup with a future date no
    longer displaces a newer or a long-term one.
  - With rclone 1.76, an object in ``DEEP_ARCHIVE`` or ``INTELLIGENT_TIERING`` no longer fails the whole download.
