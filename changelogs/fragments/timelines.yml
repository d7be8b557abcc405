---
minor_changes:
  - >-
    backup - a cluster that is rebuilt from a restore starts a timeline. Discarded transactions stay restorable for
    ``keep_days``, and the archiver ignores servers of the replaced cluster. ``mysql-ha backups`` lists the timelines.
  - >-
    mysql_restore, mysql_binlog_stream - the option ``timeline`` (variable ``mysql_ha_restore_timeline``) selects the
    timeline to restore or search. By default the target selects it.
bugfixes:
  - >-
    mysql_restore - after a cluster was rolled back by hand, a restore to a discarded second returned an earlier state.
    It now returns the state of that second.
  - backup - the PITR window of an idle cluster no longer shrinks to its last commit when the primary is lost.
