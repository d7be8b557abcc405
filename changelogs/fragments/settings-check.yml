---
breaking_changes:
  - >-
    server - mysqld's unit refuses to start it writable or without a required setting, whether an option file, a unit override or
    ``SET PERSIST`` is the cause. The status warns beforehand, and ``mysql-ha-settings`` runs the check by hand.
minor_changes:
  - server - on Debian and Ubuntu, the alternative ``my.cnf`` is set to manual mode. Neither this nor the check needs a restart.
bugfixes:
  - server - after a package such as ``libmariadb3`` had repointed ``my.cnf``, mysqld restarted writable and without GTIDs.
  - >-
    rejoin - a server that had committed transactions without a GTID rejoined as healthy, and could be promoted or backed up. They
    are now errant, including those that are still in a replica's binlog at the update.
