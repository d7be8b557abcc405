# SPDX-License-Identifier: GPL-3.0-or-later
"""Recovery of schemas and several tables: names, order, the states of events, and the binlog search."""

from __future__ import annotations

import json
import shlex
from unittest import mock

import pytest
from ansible.parsing.splitter import parse_kv
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.events import Query
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.statement_names import TableName
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.statement_scope import scope_of
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import object_names, partial_restore, search
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.schema import names, ordering
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.schema.event_states import EventHistory


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("shop.a, shop.b,shop.a", [("shop", "a"), ("shop", "b")]),
        ("shop.a,b", [("shop", "a,b")]),
        ("`x.y`.`a,b.c`,my-shop.Order Line", [("x.y", "a,b.c"), ("my-shop", "Order Line")]),
    ],
)
def test_table_list_is_parsed(text: str, expected: list[tuple[str, str]]) -> None:
    assert list(object_names.parse_table_names(text)) == expected


@pytest.mark.parametrize("text", ["", ",", "`open", "`a`.`b`", "``"])
def test_invalid_schema_name_is_refused(text: str) -> None:
    with pytest.raises(HaError, match="not a valid schema name"):
        object_names.parse_schema_names(text)


@pytest.mark.parametrize("name", ["hr", "a.b", "a,b", "a`b", "Two Words", "it's", "größe", "a\\b", "a=b"])
def test_suggested_argument_selects_the_same_schemas(name: str) -> None:
    selection = names.Selection.of([TableName(name, ""), TableName("other", "")])
    _option, given = shlex.split(selection.argument)
    variables = json.loads(given) if given.startswith("{") else parse_kv(given)
    assert names.Selection.of(object_names.parse_schema_names(variables["mysql_ha_restore_schema"])) == selection


def test_names_fit_and_differ_for_hundreds_of_similar_tables() -> None:
    selection = names.Selection.of([TableName("S" * 64, "")])
    recovery = names.RecoveryNames(selection, "2026-12-23 11:59:58 UTC", "a:1-5")
    tables = [TableName("s", f"{'t' * 60}{number}") for number in range(999)]
    made = {name(table).table for table in tables for name in (recovery.before, recovery.entering)}
    assert len(made) == 2 * len(tables) and max(map(len, made)) <= 64 - len("_ibfk_12")
    staging = recovery.restored("S" * 64)
    assert len(staging) <= 64 and selection.staging_schemas([staging, "s"], "__restored_") == [staging]
    assert not names.Selection.of([TableName("S" * 63, "")]).staging_schemas([staging], "__restored_")


def test_parents_come_first_and_cycles_together() -> None:
    a, b, c, d = (TableName("s", name) for name in "abcd")
    assert ordering.dependencies_first({a: [b, a], b: [c], c: [b, d], d: [TableName("x", "y")]}) == [(d,), (b, c), (a,)]
    chain = [TableName("s", str(number)) for number in range(3000)]
    needs = {name: chain[number + 1 : number + 2] for number, name in enumerate(chain)}
    assert ordering.dependencies_first(needs) == [(name,) for name in reversed(chain)]


_CREATE = "CREATE DEFINER=`root`@`%` EVENT {} ON SCHEDULE EVERY 1 DAY {} DO ALTER EVENT x DISABLE"


@pytest.mark.parametrize(
    ("statements", "state"),
    [
        ([], "unknown"),
        ([_CREATE.format("e", "COMMENT 'DISABLE'")], "enabled"),
        ([_CREATE.format("HR.`E`", "DISABLE")], "disabled"),
        ([_CREATE.format("e", ""), "alter event e disable"], "disabled"),
        (["ALTER DEFINER = CURRENT_USER() EVENT e ENABLE", "ALTER EVENT e COMMENT 'x'"], "enabled"),
        ([_CREATE.format("old", "DISABLE"), "ALTER EVENT old RENAME TO e"], "disabled"),
        ([_CREATE.format("other.e", "")], "unknown"),
        ([_CREATE.format("IF NOT EXISTS e", "")], "unknown"),
        (["ALTER EVENT e DISABLE", _CREATE.format("IF NOT EXISTS e", "")], "disabled"),
        (["ALTER EVENT e DISABLE", "DROP DATABASE IF EXISTS hr", _CREATE.format("IF NOT EXISTS e", "")], "enabled"),
        (["CREATE TABLE event (enable INT)", "ALTER TABLE event DISABLE KEYS"], "unknown"),
    ],
)
def test_event_state_follows_the_statements(statements: list[str], state: str) -> None:
    history = EventHistory(fold_schemas=True)
    for statement in statements:
        history.apply(statement, "hr")
    assert history.state(TableName("hr", "e")) == state


@pytest.mark.parametrize(
    ("statement", "found"),
    [("DROP DATABASE HR", True), ("DROP TABLE hr.emp", True), ("DROP SCHEMA hr2", False), ("DROP TABLE a.hr", False)],
)
def test_search_by_schema(statement: str, found: bool) -> None:
    criteria = search.SearchCriteria(TableName("sales", ""), others=(TableName("Hr", ""),))
    assert search._concerns(scope_of(Query(1, 0, "", statement)), criteria) == found


@pytest.mark.parametrize(("setting", "stored"), [("0", ("Shop", "OrderLine")), ("1", ("shop", "orderline"))])
def test_partial_restore_uses_the_stored_letter_case(setting: str, stored: tuple[str, str]) -> None:
    full = mock.Mock(settings={"lower_case_table_names": setting})
    assert partial_restore.stored_names(full, [TableName("Shop", "OrderLine")]) == (stored,)
