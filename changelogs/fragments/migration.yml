---
major_changes:
  - migrate_in - deploys and tests all services, and takes the first backup, before the cutover. The backup host must reach the witnesses' port.
  - migrate_in - the cutover waits until differing settings, missing plugins, accounts that bypass fencing and failed upgrade checks are
    fixed or named in ``mysql_ha_migration_accept``. ``--check`` lists them all, also on new hosts. Grants are compared too.
minor_changes:
  - The new playbook ``migrate_back`` gives the writes back to the source of a migration; see ``mysql_ha_replicate_back``.
  - Playbooks and the status report a mysqld that fails at every start, with the lines of its error log.
  - upgrade - also checks spatial indexes, TLS ciphers, Percona's plugins, ``INTERSECT`` and partition dates, some of them within a series.
  - With a write port, the keeper raises ``nf_conntrack_max``. The status warns of a filling table, and of paths that it cannot check.
security_fixes:
  - With PyMySQL before 1.2, a login without a CA used no TLS, and one with a CA did the same if the server offered none. A server
    without TLS is now refused.
  - A witness limits its sessions, and the CPU time that wrong passwords take.
bugfixes:
  - migrate_in - a failed cutover could leave the source read-only without saying so, and the former semi-sync plugins of a source kept
    the members from starting.
  - restore_cluster - after the loss of the CA, the backup host kept the old one and archived nothing.
  - The roles work on hosts without ``python3-apt``, ``iproute2``, ``openssl`` or ``acl``.
  - A second apt entry for the vendor's repository broke apt. An expired key or a system without packages is now named.
  - On the RHEL family, SELinux kept mysqld from reading a witness, and the keyring's manifest was in the wrong directory.
  - Scanning an archived binlog could loop forever on a damaged GTID event.
