---
minor_changes:
  - >-
    backup and manager roles - the playbooks register the backup host with the manager, so ``mysql-ha backups`` needs no
    configuration. The catalogue gets an HTTPS endpoint on port 8308 of all addresses; open it for the manager hosts, or
    disable it with ``backup_https_port=0``. The playbook ``backup`` updates and restarts a running manager if needed.
  - >-
    mysql_restore - prefers verified backups, and falls back to the next backup if one is damaged or cannot be loaded or
    rolled forward. Without a target, it uses only backups that reach the latest state.
  - >-
    mysql_restore, mysql_binlog_stream - accept timestamps as PostgreSQL, mysqlbinlog, date and journalctl print them, Unix
    times, IANA time zones and unquoted YAML timestamps. A refusal names the cause.
bugfixes:
  - point_in_time - running the playbook again starts a stopped copy of the latest state, and messages name its variables.
  - restore_verification - the advice after a failure is about the backup, not about a replica.
