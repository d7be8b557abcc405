# SPDX-License-Identifier: GPL-3.0-or-later
"""The SQL statements for the recently changed rows of a table."""

from __future__ import annotations

from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.queries import Table, TableName
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent.queries import RecentTable
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent.time_column import TimeColumn
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent.window import SECOND
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.layout import Layout
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.lookup import Range
from ansible_collections.lossless.mysql_ha.tests.unit.rows.columns import column

CHANGED = column("changed", "timestamp")
COLUMNS = (column("branch"), column("id"), CHANGED)


def recent(*key: str) -> RecentTable:
    table = Table(TableName("bank", "100%"), Layout(COLUMNS, (key,)))
    return RecentTable(table, TimeColumn(CHANGED, "by_time", True), 100 * SECOND, 200 * SECOND)


WITHIN = (
    "FROM `bank`.`100%%` FORCE INDEX (`by_time`)"
    " WHERE `changed` >= FROM_UNIXTIME(%s) AND `changed` < FROM_UNIXTIME(%s) AND"
)


def test_every_query_is_limited_to_window_and_forces_index() -> None:
    table, everything = recent("branch", "id"), Range(None, None)
    for sql, values in (table.aggregate(everything), table.rows_of(everything, 5), table.boundary(everything, 5)):
        assert f"{WITHIN} TRUE" in sql and values == (100, 200)


def test_chunks_are_ordered_by_timestamp_then_key() -> None:
    bound = ("2026-11-28 02:03:25", 1, 2)
    sql, values = recent("branch", "id").boundary(Range(bound, None), 10)
    assert f"{WITHIN} (`changed` > %s OR (`changed` = %s AND (`branch` > %s OR (`branch` = %s AND `id` > %s))))" in sql
    assert sql.endswith("ORDER BY `100%%`.`changed`, `100%%`.`branch`, `100%%`.`id` LIMIT 1 OFFSET 9")
    assert values == (100, 200, bound[0], bound[0], 1, 1, 2)


def test_timestamp_in_key_is_not_repeated() -> None:
    table = recent("branch", "changed")
    assert [each.name for each in table.key] == ["changed", "branch"]
    # Rows keep the table's own key, by which they are looked up.
    rows = [{"k0": 5, "k1": "2026-11-28 02:03:25", "content": "x"}]
    assert table.read(rows) == {(5, "2026-11-28 02:03:25"): "x"}


def test_rows_use_table_key_and_boundaries_include_timestamp() -> None:
    table = recent("branch", "id")
    assert table.read([{"k0": 1, "k1": 2, "content": "x"}]) == {(1, 2): "x"}
    assert table.key_of({"k0": "2026-11-28 02:03:25", "k1": 1, "k2": 2}) == ("2026-11-28 02:03:25", 1, 2)
    assert "`branch` AS k0, `id` AS k1, IFNULL(SHA2" in table.rows_of(Range(None, None), 5)[0]
    assert "CAST(`changed` AS CHAR) AS k0, `branch` AS k1, `id` AS k2 FROM" in table.boundary(Range(None, None), 5)[0]
