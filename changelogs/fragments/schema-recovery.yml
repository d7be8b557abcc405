---
minor_changes:
  - recover_schema - new playbook that recovers whole schemas with their foreign keys, triggers, routines, grants, views and events.
  - recover_table - ``mysql_ha_restore_table`` takes several tables, which are swapped in atomically or merged parents first.
  - point_in_time - ``mysql_ha_restore_schema`` searches the archived binlog for DROP DATABASE and other changes to a schema.
  - mysql_restored_rows, mysql_restored_table, mysql_binlog_stream - add the option ``schema``.
bugfixes:
  - recover_table - accept names in any letter case with ``lower_case_table_names=1``.
  - recover_table - remove the staging table after a failed run, also if the backup host became unreachable, and with ``discard``.
  - recover_table - keep DECIMAL, date, time and binary scalars in JSON values, instead of refusing or converting them.
  - recover_table - keep emoji in expressions, FLOAT defaults, and the client character set of triggers.
