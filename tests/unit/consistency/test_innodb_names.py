# SPDX-License-Identifier: GPL-3.0-or-later
"""InnoDB table names, as MySQL 9.7 reports them."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.statement_names import TableName
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.innodb_names import match_tables

ODD = TableName("odd $\u00e9", "t \u017e#1-x \u6f22")
TABLES = (
    TableName("shop", "orders"),
    TableName("shop", "orders_old"),
    TableName("shop", "Tab"),
    TableName("Shop2", "orders"),
    ODD,
)


@pytest.mark.parametrize(
    ("name", "table"),
    [
        ("shop/orders", TableName("shop", "orders")),
        ("shop/orders#p#p0", TableName("shop", "orders")),
        ("shop/orders#P#p0#SP#s1", TableName("shop", "orders")),
        ("shop/tab#p#p1", TableName("shop", "Tab")),
        ("odd@0020@0024@0p/t@0020@4v@00231@002dx@0020@6f22", ODD),
        ("odd@0020@0024@0p/t@0020@4v@00231@002dx@0020@6f22#p#a", ODD),
    ],
)
def test_innodb_name_matches_its_table(name: str, table: TableName) -> None:
    assert match_tables([name], TABLES) == {table}


@pytest.mark.parametrize(
    "name", ["shop/order", "shop/orders2", "shop", "other/orders", "shop/#sql-ib1067-2", "x/FTS_1_A"]
)
def test_innodb_name_matches_no_other_table(name: str) -> None:
    assert match_tables([name], TABLES) == set()


def test_unknown_encoded_character_matches_too_many_tables_rather_than_too_few() -> None:
    assert match_tables(["s/@0p"], [TableName("s", "\u00e9"), TableName("s", "\u00e8"), TableName("s", "ee")]) == {
        TableName("s", "\u00e9"),
        TableName("s", "\u00e8"),
    }


def test_regex_characters_in_names_are_literal() -> None:
    assert match_tables(["s/a@002eb"], [TableName("s", "a.b"), TableName("s", "axb")]) >= {TableName("s", "a.b")}
    assert match_tables(["s/a.b"], [TableName("s", "axb")]) == set()
