# SPDX-License-Identifier: GPL-3.0-or-later
"""Reading the facts for convergence, with the statements of each server version."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.replication import facts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed


class Server:
    """A connection that replaced a broken one, and has not been used for a poll yet."""

    dialect = None

    def __init__(self, version: str, statement: str, errno: int = 0) -> None:
        self.version, self._statement, self._errno = version, statement, errno

    def one(self, sql: str, *, within: float) -> dict[str, Any]:
        if self._errno or sql != self._statement:
            raise StatementFailed("sql_error", "no", errno=self._errno or 1064)
        return {"File": "binlog.000007", "Position": 197, "Binlog_Do_DB": "a,b", "Binlog_Ignore_DB": ""}


@pytest.mark.parametrize(
    ("version", "statement"), [("8.0.33", "SHOW MASTER STATUS"), ("8.4.2", "SHOW BINARY LOG STATUS")]
)
def test_binlog_filters_are_read(version: str, statement: str) -> None:
    server: Any = Server(version, statement)
    assert facts._binlog_filters(server, 1.0) == ("binlog_do_db=a,b",)


def test_server_without_a_binlog_has_no_filters() -> None:
    server: Any = Server("8.0.33", "", errno=1381)
    assert facts._binlog_filters(server, 1.0) == ()
