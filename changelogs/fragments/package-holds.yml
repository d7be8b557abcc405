---
major_changes:
  - >-
    server role - changed default - the server's packages are held, and needrestart leaves mysqld alone, so that no unattended
    upgrade restarts all members at once. Install MySQL updates with ``upgrade`` or ``rolling_restart``. The status reports them as
    ``update_pending``. ``mysql_ha_hold_packages=false`` restores the old behaviour.
minor_changes:
  - >-
    lab - changed default - drills create their lab with MySQL 8.4 on Debian 12, and the release check uses that platform.
    ``LAB_MYSQLD=9.7`` selects Debian sid.
bugfixes:
  - server role - a deployed host no longer needs the vendor's server.
  - server role - ``lower_case_table_names`` works on new Debian hosts, whose package initializes the data directory.
  - server role - a new or empty directory for the binlog or the relay log is given to ``mysql``, and another unwritable one is refused.
  - server role - a named ``default_time_zone`` is refused for a new or stopped server, instead of causing a restart loop.
  - manager, witness, consistency and router roles - they create their group on hosts with ``USERGROUPS_ENAB no``.
