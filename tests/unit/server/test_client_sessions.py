# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of listing and killing client sessions."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import client_sessions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed


class Server:
    """A fake session that returns these rows, and fails with this error number."""

    def __init__(self, *users: str, errno: int = 0) -> None:
        self.users = users
        self.errno = errno
        self.statements: list[str] = []

    def query(self, sql: str, values: Any = (), *, within: float) -> list[dict[str, Any]]:
        return [{"id": 10 + i, "user": user, "killed": i % 2} for i, user in enumerate(self.users)]

    def execute(self, sql: str, values: Any = (), *, within: float) -> None:
        self.statements.append(sql)
        if self.errno:
            raise StatementFailed("sql_error", "no", errno=self.errno)


def test_internal_threads_are_not_clients() -> None:
    server: Any = Server("app", "app", "system user", "event_scheduler", "mysql.session", "unauthenticated user")
    assert client_sessions.clients(server, within=1.0) == [
        client_sessions.Client(10, "app", False),
        client_sessions.Client(11, "app", True),
    ]


@pytest.mark.parametrize(("errno", "came"), [(0, "ended"), (1094, "gone"), (1095, "refused")])
def test_kill_result_depends_on_error_number(errno: int, came: str) -> None:
    server: Any = Server(errno=errno)
    assert client_sessions.end(server, 12, within=1.0) == came
    assert server.statements == ["KILL CONNECTION 12"]


def test_another_error_is_not_swallowed() -> None:
    server: Any = Server(errno=1227)
    with pytest.raises(StatementFailed):
        client_sessions.end(server, 12, within=1.0)
