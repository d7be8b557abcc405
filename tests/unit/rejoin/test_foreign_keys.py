# SPDX-License-Identifier: GPL-3.0-or-later
"""The rows that are looked up because a cascade may have changed them. Integration tests cover the SQL."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.cascades import Cascades, ForeignKey
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.statement_names import TableName
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.foreign_keys import CascadeWalker
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.layout import Layout
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.lookup import Lookup, RowLookupError
from ansible_collections.lossless.mysql_ha.tests.unit.rows.columns import column

TABLE = Layout((column("id"), column("up", nullable=True)), (("id",),))
Rows = Mapping[str, Sequence[tuple[int, "int | None"]]]


def key(child: str, parent: str, on_delete: str = "CASCADE", on_update: str = "CASCADE") -> ForeignKey:
    return ForeignKey(TableName("s", child), ("up",), TableName("s", parent), ("id",), on_delete, on_update)


def change(operation: str, before: Any, after: Any = None) -> dict[str, Any]:
    return {"schema": "s", "table": "a", "operation": operation, "before": before, "after": after}


def looked_up(what: Mapping[str, Any], keys: Sequence[ForeignKey], rows: Rows) -> list[tuple[str, int]]:
    """Return the tables and values that are looked up. ``rows``: (id, up) on the primary."""
    found: list[tuple[str, int]] = []

    def ask(sql: str, values: Sequence[Any]) -> list[dict[str, Any]]:
        table = sql.split(" FROM `s`.`")[1].split("`")[0]
        return [{"k0": row[0]} for row in rows.get(table, ()) if row[1] == values[0]]

    def want(named: TableName, lookup: Lookup) -> None:
        assert lookup.columns == ("up",)
        found.append((named.table, lookup.values[0]))

    CascadeWalker(Cascades(keys), ask, lambda _named: TABLE, want).of(what, TABLE)
    return found


GONE = change("delete", {"id": 1, "up": None})


def test_delete_cascades_to_children_and_grandchildren() -> None:
    keys = [key("b", "a"), key("c", "b")]
    assert looked_up(GONE, keys, {"b": [(5, 1), (6, 1), (7, 2)]}) == [("b", 1), ("c", 5), ("c", 6)]


def test_self_referencing_table() -> None:
    tree = {"a": [(2, 1), (3, 2), (4, 3), (1, 4)]}
    assert looked_up(GONE, [key("a", "a")], tree) == [("a", 1), ("a", 2), ("a", 3), ("a", 4)], "a cycle terminates"


def test_only_foreign_keys_with_an_action_are_followed() -> None:
    assert looked_up(GONE, [key("b", "a", on_delete="")], {}) == []
    assert looked_up(GONE, [key("b", "a", "SET NULL"), key("c", "b")], {"b": [(5, 1)]}) == [("b", 1)]
    assert looked_up(change("write", None, {"id": 1, "up": 1}), [key("b", "a")], {}) == []


def test_updated_column_is_looked_up_by_old_and_new_value() -> None:
    before = {"id": 1, "up": None}
    assert looked_up(change("update", before, {"id": 2, "up": None}), [key("b", "a")], {}) == [("b", 1), ("b", 2)]
    assert looked_up(change("update", before, {"id": 1, "up": 7}), [key("b", "a")], {}) == []


def test_archive_without_referenced_columns_is_refused() -> None:
    with pytest.raises(RowLookupError, match="do not contain id"):
        looked_up(change("delete", {"up": 1}), [key("b", "a")], {})
