---
minor_changes:
  - The method ``mydumper`` works with release 1.0.1 and later, besides 0.10. Other releases are refused by name.
  - A mydumper backup is loaded with the ``mysql`` client, without unpacking it first. It stays restorable after mydumper is upgraded or removed.
  - The lab runs Debian 11, 12 and 13 (``LAB_SUITE``). The role ``server`` accepts Debian 11 with PyMySQL 1.0.2 or later.
  - On Debian and Ubuntu, ``site`` and ``innodb_cluster`` install PyMySQL on the control hosts, and a drill installs it on the application host.
bugfixes:
  - On the RHEL family, scheduled clone backups and restore verification could not start mysqld, which has a file capability.
  - A backup program that cannot be run is reported with the cause, instead of as ``versions_differ``.
  - On the RHEL family, the roles no longer need ``tar``, and take MySQL Router from Oracle's tools repository.
  - Check mode failed on a new minimal Debian host, which lacks ``python3-apt`` and ``python3-debian``.
  - PyMySQL older than 1.0.2 and rclone older than 1.60 are refused by name.
  - With Oracle's and Percona's packages for Debian and Ubuntu, a host without its data disk no longer initializes an empty server.
  - The role ``router`` extends the AppArmor profile of Oracle's package for Ubuntu.
  - The bandwidth limit of the method ``xtrabackup`` was ten times too high.
  - On RHEL 8, whose systemd lacks the option ``-P``, the keeper did not restart a fenced primary.
  - AWX jobs used the inventory of the project's last manual update.
