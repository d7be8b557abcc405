# SPDX-License-Identifier: GPL-3.0-or-later
"""Session settings for comparisons, and row lookups by integer key."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.statement_names import TableName
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.queries import Table
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.canonical import LARGEST_TEXT
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.layout import Layout
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.session_settings import prepare, reading
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed
from ansible_collections.lossless.mysql_ha.tests.unit.rows.columns import KEYED, column


class Server:
    name = "r1"

    def __init__(self, packet: int, fails_at: int = 0) -> None:
        self.packet = packet
        self.fails_at = fails_at
        self.usable = True
        self.expected: list[tuple[Any, ...]] = []

    def close(self) -> None:
        self.usable = False

    def one(self, sql: str, values: Any = (), *, within: float) -> dict[str, Any]:
        shown = [part.rpartition(" AS ")[2] for part in sql[len("SELECT ") :].split(", ")]
        return {name: self.packet if name == "packet" else f"own {name}" for name in shown}

    def execute(self, sql: str, values: Any = (), *, within: float) -> None:
        self.expected.append(tuple(values))
        if len(self.expected) == self.fails_at:
            raise StatementFailed("sql_error", "no", errno=1231)


def test_reading_applies_and_restores_session_settings() -> None:
    server: Any = Server(2 * LARGEST_TEXT)
    with reading(server, statement=10.0):
        assert "+00:00" in server.expected[0] and 9000 in server.expected[0]
    assert all(str(value).startswith("own ") for value in server.expected[1]) and len(server.expected) == 2


def test_small_max_allowed_packet_is_refused() -> None:
    """A JSON text above max_allowed_packet is returned empty on both servers."""
    server: Any = Server(2 * LARGEST_TEXT - 1)
    with pytest.raises(HaError) as caught, reading(server, statement=10.0):
        raise AssertionError("the block must not run")
    assert caught.value.code == "packet_too_small" and server.expected == []
    with pytest.raises(HaError, match="max_allowed_packet"):
        prepare(server, statement=10.0)
    assert server.expected == [] and server.usable


def test_session_is_closed_without_error_if_settings_cannot_be_restored() -> None:
    server: Any = Server(2 * LARGEST_TEXT, fails_at=2)
    with reading(server, statement=10.0):
        pass
    assert not server.usable


def test_integer_keys_are_looked_up_with_in_list() -> None:
    sql, values = Table(TableName("s", "t"), KEYED).rows_at([(5,), (-7,)])
    assert sql.endswith("WHERE `id` IN (%s, %s)") and values == (5, -7)


@pytest.mark.parametrize(
    ("layout", "key", "expected"),
    [
        (Layout((column("a"), column("b")), (("a", "b"),)), (1, 2), "(`a` = %s AND `b` = %s)"),
        (Layout((column("d", "decimal"),), (("d",),)), ("1.5",), "(`d` = %s)"),
    ],
)
def test_other_keys_are_looked_up_with_one_condition_each(layout: Layout, key: tuple[Any, ...], expected: str) -> None:
    sql, _values = Table(TableName("s", "t"), layout).rows_at([key, key])
    assert sql.endswith(f"WHERE {expected} OR {expected}")
