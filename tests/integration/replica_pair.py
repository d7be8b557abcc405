# SPDX-License-Identifier: GPL-3.0-or-later
"""A primary and one plain asynchronous replica, with the account for consistency checks."""

from __future__ import annotations

import pymysql
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import accounts
from scratch import Server

PASSWORD = "reconcile'canary\\%s"


class Pair:
    """``s1`` and its replica ``s2``."""

    def __init__(self, servers: list[Server]) -> None:
        self.primary, self.replica = servers

    def make(self, *tables: str) -> None:
        """Set up the account, the tables and replication.

        :param tables: the statements that create the tables.
        """
        account = accounts.Account("lossless_reconcile", "%", accounts.RECONCILE)
        quoted = pymysql.converters.escape_string(PASSWORD)
        self.primary.sql(
            "SET GLOBAL super_read_only = OFF",
            "SET GLOBAL read_only = OFF",
            f"CREATE USER {account.sql_name} IDENTIFIED BY '{quoted}' REQUIRE SSL",
            *(f"GRANT {what} ON {where} TO {account.sql_name}" for what, where in self.primary.grants(account)),
            *tables,
        )
        self.replica.sql(
            f"CHANGE REPLICATION SOURCE TO SOURCE_HOST='{self.primary.address}', SOURCE_PORT=33062,"
            " SOURCE_USER='root', SOURCE_SSL=1, SOURCE_AUTO_POSITION=1, GET_SOURCE_PUBLIC_KEY=1",
            "START REPLICA",
            "SET GLOBAL super_read_only = OFF",
        )
        self.caught_up()

    def caught_up(self) -> None:
        self.replica.catches_up(self.primary)

    def change_without_binlog(self, *changes: str) -> None:
        """Change data on the replica only, without writing to the binlog."""
        self.replica.sql("SET SESSION sql_log_bin = 0", "SET SESSION foreign_key_checks = 0", *changes)
