---
major_changes:
  - The playbook ``upgrade`` upgrades from 8.0 to 8.4 and from 8.4 to 9.7 (``mysql_ha_upgrade_series``), after compatibility checks and a verified backup.
  - The new playbook ``migrate_in`` seeds the cluster from a server outside the inventory, replicates from it, compares all rows, and takes over.
  - Encrypted tablespaces are backed up by clone, restored and verified. ``mysql_ha_keyring=file`` gives the members a keyring.
minor_changes:
  - mysql_backup - ``import_from`` imports a directory that XtraBackup has prepared.
  - mysql_account - the duty ``xtrabackup`` has the privileges that XtraBackup needs.
  - The role ``backup`` dry-runs each schedule in a unit with the restrictions of the real one.
bugfixes:
  - The playbook ``upgrade`` also upgrades the backup host's packages. Its older mysqld made every later clone backup fail.
  - The playbook ``restore_cluster`` installs PyMySQL on a new control host.
  - The errors of a temporary mysqld were missing from ``own_server_failed``.
  - XtraBackup's prepare step ignored the InnoDB settings of the source.
