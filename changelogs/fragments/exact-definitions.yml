---
minor_changes:
  - >-
    mysql_backup, mysql_restore - a dump records its definitions in ``definitions.jsonl``. A restore compares them, and
    lists differences in ``restored.definitions`` and in warnings.
  - restore verification compares every definition with the primary, including views, routines, triggers and events.
  - >-
    mysql_account - the duty ``backup`` gets ``CREATE TEMPORARY TABLES``, the only way to read an emoji in an ``ENUM`` or
    ``SET``. Run ``backup`` to grant it.
bugfixes:
  - >-
    mysql_backup - dumps changed definitions, among them non-ASCII defaults through mydumper, emoji in ``ENUM`` and ``SET``,
    ``FLOAT`` defaults, and stored programs created by clients with another character set. A restore of an older dump
    corrects what its bytes allow, and warns of the rest.
  - >-
    mysql_backup - after a mydumper backup, the source rejected or misplaced rows of a table with non-ASCII partition bounds on
    a column that is not UTF-8, until ``FLUSH TABLES``. The method is now refused for such a server.
  - mysql_restore - a table restored on its own from a mydumper backup had no triggers.
