# SPDX-License-Identifier: GPL-3.0-or-later
"""WHERE conditions with exact, bound values."""

from __future__ import annotations

import decimal
import sqlite3
from typing import Any, Optional

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.layout import Layout, layout_of
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.lookup import (
    LARGEST_BOUND,
    Lookup,
    Range,
    RowLookupError,
    fits,
    predicate,
    term,
    within,
)
from ansible_collections.lossless.mysql_ha.tests.unit.rows.columns import column
from hypothesis import given
from hypothesis import strategies as st


@pytest.mark.parametrize(
    ("data_type", "value", "expected", "bound"),
    [
        ("bigint", 1, "`c` = %s", 1),
        ("bit", 1, "`c` = %s", 1),
        ("year", 2026, "`c` = %s", 2026),
        ("double", 1, "`c` = %s", 1.0),
        ("float", 0.10000000149011612, "`c` = %s", 0.10000000149011612),
        ("decimal", "1.20", "`c` = %s", decimal.Decimal("1.20")),
        ("datetime", "2026-11-27 00:00:00", "`c` = %s", "2026-11-27 00:00:00"),
        ("varchar", "a", "`c` = %s", "a"),
        ("varchar", b"\xff", "`c` = _gbk X%s COLLATE gbk_bin", "ff"),
        ("binary", b"\xff", "`c` = %s", b"\xff"),
        ("enum", "a", "`c` = %s", "a"),
        ("set", 3, "`c` = %s", 3),
    ],
)
def test_value_is_bound_according_to_column_type(data_type: str, value: Any, expected: str, bound: Any) -> None:
    found = term(column("c", data_type, charset="gbk", collation="gbk_bin"), value, "=")
    assert found == (expected, (bound,)) and found is not None and type(found[1][0]) is type(bound)


@pytest.mark.parametrize(
    ("data_type", "value"),
    [
        ("int", "1"),
        ("varchar", 1),
        ("decimal", 1.5),
        ("decimal", "abc"),
        ("binary", "text"),
        ("date", 1),
        ("int", None),
    ],
)
def test_value_of_wrong_type_is_rejected(data_type: str, value: Any) -> None:
    """It would match nothing on both servers, and two empty results would pass."""
    with pytest.raises(RowLookupError):
        term(column("c", data_type), value, "=")


def test_key_condition_uses_charset_names_known_to_all_versions() -> None:
    """The same statement runs on both servers, whichever one provided the layout."""
    expected = {"name": "k", "data_type": "char", "type": "char(9)", "nullable": "NO", "formula": ""}
    key = [{"name": "PRIMARY", "part": "k", "prefix": None, "nullable": ""}]
    for charset, collation in (("utf8", "utf8_general_ci"), ("utf8mb3", "utf8mb3_general_ci")):
        layout = layout_of([{**expected, "charset": charset, "collation": collation}], key)
        assert layout is not None
        found = within(layout, Range((b"a",), None))
        assert found == ("`k` > _utf8mb3 X%s COLLATE utf8mb3_general_ci", ("61",))


def test_value_without_exact_condition_is_left_out() -> None:
    layout = Layout((column("j", "json"),), ())
    with pytest.raises(RowLookupError):
        fits(layout, Lookup(("j",), ("{}",)))
    big = Layout((column("b", "longblob"),), ())
    with pytest.raises(RowLookupError):
        fits(big, Lookup(("b",), (b"x" * (LARGEST_BOUND + 1),)))


# Ranges: a database evaluates the condition, and Python's tuple order is the reference

NUMBERS = st.integers(-3, 3)


def composite(parts: int) -> Layout:
    names = tuple(f"k{place}" for place in range(parts))
    return Layout((column("other"), *(column(name) for name in names)), (names,))


def rows_that_hold(condition: str, values: tuple[Any, ...], keys: list[tuple[int, ...]]) -> set[tuple[int, ...]]:
    database = sqlite3.connect(":memory:")
    names = ", ".join(f"k{place}" for place in range(len(keys[0])))
    database.execute(f"CREATE TABLE t ({names})")
    database.executemany(f"INSERT INTO t VALUES ({', '.join('?' * len(keys[0]))})", keys)
    return set(database.execute(f"SELECT * FROM t WHERE {condition.replace('%s', '?')}", values))


@st.composite
def ranges(draw: st.DrawFn) -> tuple[list[tuple[int, ...]], Optional[tuple[int, ...]], Optional[tuple[int, ...]]]:
    key = st.tuples(*[NUMBERS] * draw(st.integers(1, 4)))
    keys = draw(st.lists(key, min_size=1, max_size=30, unique=True))
    bound = st.one_of(st.none(), st.sampled_from(keys))
    return keys, draw(bound), draw(bound)


@given(ranges())
def test_range_condition_selects_rows_between_bounds(
    drawn: tuple[list[tuple[int, ...]], Optional[tuple[int, ...]], Optional[tuple[int, ...]]],
) -> None:
    keys, after, upto = drawn
    condition, values = within(composite(len(keys[0])), Range(after, upto))
    wanted = {key for key in keys if (after is None or key > after) and (upto is None or key <= upto)}
    assert rows_that_hold(condition, values, keys) == wanted
    assert condition.count("%s") == len(values)


def test_range_condition_allows_range_scan_on_whole_key() -> None:
    """Otherwise, if the first column is constant, each range would scan the whole table."""
    condition, values = within(composite(2), Range((1, 2), (4, 5)))
    assert condition == (
        "(`k0` > %s OR (`k0` = %s AND `k1` > %s)) AND (`k0` < %s OR (`k0` = %s AND `k1` <= %s))"
    ) and values == (1, 1, 2, 4, 4, 5)
    assert within(composite(1), Range((1,), (2,))) == ("`k0` > %s AND `k0` <= %s", (1, 2))
    assert within(composite(2), Range(None, None)) == ("TRUE", ())


def test_range_mutants_are_detected() -> None:
    keys = [(one, two) for one in range(4) for two in range(4)]
    after = (1, 2)
    wanted = {key for key in keys if key > after}
    for mutant in ("`k0` > %s AND `k1` > %s", "`k0` >= %s AND (`k0` > %s OR (`k1` >= %s))", "`k0` > %s OR `k1` > %s"):
        values = (1, 1, 2) if mutant.count("%s") == 3 else (1, 2)
        assert rows_that_hold(mutant, values, keys) != wanted
    condition, bound = within(composite(2), Range(after, None))
    assert rows_that_hold(condition, bound, keys) == wanted


def test_range_bound_must_match_key_types() -> None:
    for bad in (("1", 2), (None, 2), (1, b"x")):
        with pytest.raises(RowLookupError):
            within(composite(2), Range(bad, None))
    text = Layout((column("k", "varchar", charset="utf8mb4", collation="utf8mb4_bin"),), (("k",),))
    with pytest.raises(RowLookupError, match="too large"):
        within(text, Range((b"x" * (LARGEST_BOUND + 1),), None))
    condition, values = within(text, Range((b"\xff",), None))
    assert (condition, values) == ("`k` > _utf8mb4 X%s COLLATE utf8mb4_bin", ("ff",))


@given(st.lists(st.tuples(NUMBERS, NUMBERS), min_size=1, max_size=20, unique=True), st.data())
def test_rows_are_found_by_full_key(keys: list[tuple[int, ...]], data: st.DataObject) -> None:
    wanted = data.draw(st.lists(st.tuples(NUMBERS, NUMBERS), min_size=1, max_size=5))
    layout = composite(2)
    condition, values = predicate(layout, [Lookup(layout.key, key) for key in wanted], "=")
    assert rows_that_hold(condition, values, keys) == set(keys) & set(wanted)
