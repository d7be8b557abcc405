---
security_fixes:
  - >-
    ``migrate_in``, ``migrate_back`` and seeding from a backup no longer give the backup host the admin password. After
    the copy, a migration runs on the first primary, with a checkpoint in ``/var/lib/lossless-mysql-ha-migration``. If
    you have used them with an earlier release, rotate the admin, reconcile and replication passwords. In your own tasks,
    set ``restored.login_password`` of ``mysql_clone``.
minor_changes:
  - "``migrate_in`` and ``migrate_back`` accept and compare tables without a primary key, except for an InnoDB Cluster."
bugfixes:
  - >-
    ``site`` lists the obstacles to adopting running servers before it changes one, and the primary takes writes again
    directly after its restart. A refusal used to leave it read-only. Accounts with a host name, which the restart locked
    out, are now an obstacle.
  - >-
    ``migrate_in`` expects bare hosts to get the MySQL release of the backup host. It assumed the newest one, and refused
    CLONE although a mirror offered the source's release.
  - A backup, restore or migration step that crashes in the background names its log. It was reported as killed.
