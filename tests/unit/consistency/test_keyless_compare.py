# SPDX-License-Identifier: GPL-3.0-or-later
"""Tables without a key: row counts must match on both servers, and any number of differences is counted."""

from __future__ import annotations

import random
from typing import Any
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import keyless_compare, recheck
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.findings import TableResult
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.queries import TableName
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.layout import layout_of
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import OFF
from ansible_collections.lossless.mysql_ha.tests.unit.consistency.simulated_run import (
    COLUMNS,
    LOGIN,
    STATEMENT,
    Held,
    Sim,
    SymbolicTable,
    World,
    digest,
)
from hypothesis import given
from hypothesis import strategies as st

T = TableName("s", "bag")
SCANS = frozenset({"aggregate", "buckets", "digests", "shown_with"})


def bag(values: str) -> Held:
    return Held(dict(enumerate(values, 1)), keyed=False)


class ServerPair:
    """The table on a primary and a replica."""

    def __init__(self, there: str, here: str) -> None:
        self.world = World({"bag": bag(there)}, replicas=1)
        self.world.committed.clear()
        self.held: list[int] = []
        """The number of scans so far at each throttling point."""
        for node, values in (("p", there), ("r1", here)):
            self.world.nodes[node].tables[T] = bag(values)
            self.world.nodes[node].done = 0

    def compare(
        self, estimate: int = 10, reveal: bool = False, exact: bool = False, listed: int = 5, **limits: Any
    ) -> TableResult:
        layout = layout_of(COLUMNS, [])
        assert layout is not None
        given_limits = keyless_compare.Limits(recheck.Limits(catch_up=2.0, exact=exact, listed=listed), **limits)
        sessions: list[Any] = [Sim(self.world.nodes[name], LOGIN.user) for name in ("p", "r1")]
        compared = keyless_compare.Multiset(
            SymbolicTable(T, layout),
            *sessions,
            given_limits,
            reveal=reveal,
            before_scan=lambda: self.held.append(self.scans("p", "r1")),
            clock=self.world.clock,
            sleep=self.world.sleep,
        )
        return compared.run(estimate)

    def scans(self, *names: str) -> int:
        """Return the number of full table scans on these servers."""
        return sum(name in names and sql in SCANS for name, sql in self.world.trace)


@given(st.text("abc", max_size=8), st.text("abc", max_size=8), st.booleans())
def test_passes_exactly_if_all_row_counts_match(there: str, here: str, exact: bool) -> None:
    result = ServerPair(there, here).compare(exact=exact)
    wrong = {each for each in "abc" if there.count(each) != here.count(each)}
    assert (result.verdict == "pass") == (not wrong)
    assert result.difference_count == len(wrong)
    assert len(result.differences) == len(wrong)
    assert {each.kind for each in result.differences} <= {"count"}


def test_counts_are_reported_and_values_only_with_reveal() -> None:
    (hidden,) = ServerPair("xxy", "xy").compare().differences
    assert (hidden.primary, hidden.replica) == ({"rows": "2"}, {"rows": "1"})
    (missing,) = ServerPair("xy", "x").compare(reveal=True).differences
    assert missing.primary is not None
    assert missing.replica is not None
    assert missing.primary["c"] == "y"
    assert (missing.primary["rows"], missing.replica["rows"]) == ("1", "0")


def test_table_above_row_limit_is_not_read() -> None:
    two = ServerPair("xy", "xz")
    result = two.compare(estimate=11, rows=10)
    assert (result.verdict, result.code) == ("skipped", "no_key")
    assert "primary key" in result.next_step
    assert two.world.count == 0


MANY = [chr(number) for number in range(0x4E00, 0x4E00 + 300)]


def test_stops_early_at_max_differences(monkeypatch: pytest.MonkeyPatch) -> None:
    result = ServerPair("", "".join(MANY)).compare(differences=20)
    assert (result.verdict, result.code) == ("different", "rows_differ")
    assert 20 <= result.difference_count < 300
    assert len(result.differences) == 5
    assert "stopped early" in result.why
    assert result.covered < 1


def test_oversized_bucket_is_still_a_difference(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(keyless_compare, "_MOST_DIGESTS", 0)
    result = ServerPair("x", "y").compare()
    assert (result.verdict, result.code) == ("different", "too_many_rows")
    assert result.difference_count >= 1


def test_time_limit_stops_the_comparison() -> None:
    two = ServerPair("", "".join(MANY))
    result = two.compare(until=two.world.now + 1.0)
    assert result.verdict == "different"
    assert "the time limit of the run was reached" in result.why
    assert two.world.now < 1002.0


def text_of(number: int, first: int = 0x20000) -> str:
    """Build that many distinct rows."""
    return "".join(chr(first + place) for place in range(number))


@pytest.mark.parametrize("exact", [False, True])
def test_scan_count_does_not_grow_with_differences(exact: bool) -> None:
    """With a million rows, each scan takes seconds on both servers."""
    as_many_scans(exact, 1, 250, 2500)


def as_many_scans(exact: bool, *numbers_of_rows: int) -> None:
    numbers = []
    for differing in numbers_of_rows:
        both = text_of(3000, 0x30000)
        two = ServerPair(both + text_of(differing), both)
        result = two.compare(exact=exact)
        parts = {digest(each)[:2] for each in text_of(differing)}
        assert len(parts) >= min(differing, 150)
        assert (result.verdict, result.code, result.difference_count) == ("different", "rows_differ", differing)
        assert result.covered == 1
        numbers.append(two.scans("p", "r1"))
    assert set(numbers) == {numbers[0]}
    # Three rounds of table checksums; the buckets and their contents; twelve rounds of those. The first and the last
    # are repeated once the primary has executed the replica's GTIDs.
    assert numbers[0] == (8 if exact else 2 * (4 + 1 + 1 + 13))


def test_mutant_one_bucket_at_a_time(monkeypatch: pytest.MonkeyPatch) -> None:
    cut = keyless_compare.Buckets.cut
    monkeypatch.setattr(keyless_compare.Buckets, "cut", lambda parts, *_limits: cut(parts, 1))
    with pytest.raises(AssertionError):
        as_many_scans(True, 1, 30)


def test_values_of_many_rows_are_read_at_once() -> None:
    theirs, ours = text_of(100), text_of(100, 0x28000)
    often = "o" * 30
    two = ServerPair(theirs + often, ours)
    plain = ServerPair(theirs + often, ours)
    plain.compare(listed=500)
    result = two.compare(reveal=True, listed=500)
    shown = [(each.primary or {}, each.replica or {}) for each in result.differences]
    assert {there["c"] for there, _here in shown} == {*theirs, *ours, "o"}
    assert all(there["c"] == here["c"] for there, here in shown)
    assert {there["rows"] for there, _here in shown if there["c"] == "o"} == {"30"}
    assert two.scans("p", "r1") == plain.scans("p", "r1") + 3


@given(
    st.integers(0, 10_000),
    st.integers(1, 400),
    st.sampled_from([0.01, 0.2, 1.0]),
    st.sampled_from([64, 200, 4096]),
    st.sampled_from([1, 2, 3]),
    st.booleans(),
)
def test_listing_limit_does_not_cause_missed_rows(
    seed: int, size: int, share: float, room: int, letters: int, twice: bool
) -> None:
    """Cover one or many splits, and listing all buckets at once or a few at a time."""
    chance = random.Random(seed)
    there = text_of(size) * (1 + twice)
    here = "".join(each for each in there if chance.random() >= share)
    longest = 0

    def answer(session: Sim, sql: str, values: Any) -> list[Any]:
        nonlocal longest
        rows = real(session, sql, values)
        longest = max(longest, len(rows) if sql in SCANS else 0)
        return rows

    real = Sim.answer
    two = ServerPair(there, here)
    with (
        mock.patch.object(keyless_compare, "_MOST_DIGESTS", room),
        mock.patch.object(keyless_compare, "_FIRST_DIGITS", letters),
        mock.patch.object(Sim, "answer", answer),
    ):
        result = two.compare(exact=True, listed=1000)
    wrong = {each for each in there if there.count(each) != here.count(each)}
    assert result.verdict == ("different" if wrong else "pass"), result.why
    assert (result.difference_count, result.covered) == (len(wrong), 1)
    assert {each.key["digest"] for each in result.differences} == {digest(each)[:32] for each in wrong}
    assert longest <= max(room, 16**letters)


def test_few_differences_are_not_searched_one_bucket_at_a_time() -> None:
    """Only one difference is requested, and the rows that differed are then overwritten on both servers."""
    two = ServerPair(text_of(300), text_of(300, 0x28000))

    def writer(world: World) -> None:
        if two.scans("p") > 4 and not world.committed:
            for key in range(1, 301):
                world.commit(T, key, f"v{key}")

    two.world.writer = writer
    result = two.compare(differences=1)
    assert (result.verdict, result.code) == ("unstable", "rows_restless")
    assert two.scans("p") <= 3 + 1 + 10


def test_bucket_of_identical_rows_is_not_split_repeatedly(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(keyless_compare, "_MOST_DIGESTS", 100)
    two = ServerPair("x" * 3000, "x" * 2999)
    result = two.compare(exact=True)
    assert [(each.primary, each.replica) for each in result.differences] == [({"rows": "3000"}, {"rows": "2999"})]
    assert two.scans("p", "r1") == 8


def test_buckets_are_split_while_that_saves_queries() -> None:
    large = keyless_compare.Buckets({"aa": 90_000, "bb": 90_000})
    assert large.to_divide
    assert large.divided({"aa0": 6000, "bb7": 6000}).to_divide
    assert not large.divided({"aa0": 900, "bb7": 900}).to_divide, "all of them can be listed"
    assert not large.divided({"aa0": 80_000, "bb7": 80_000}).to_divide, "they do not become smaller"
    assert not keyless_compare.Buckets({str(number): 16 for number in range(5000)}).to_divide, "they are small"
    assert keyless_compare.Buckets({str(number): 17 for number in range(5000)}).to_divide
    first, others = large.cut(5, 100_000)
    assert (first.rows, others.rows) == ({"aa": 90_000}, {"bb": 90_000})
    assert large.cut(5, 1)[0].rows == {"aa": 90_000}
    assert large.cut(1)[1].rows == {"bb": 90_000} and large.cut(2)[1].rows == {}


def test_throttle_runs_before_each_scan() -> None:
    two = ServerPair("xyz" + text_of(50), "xyzz")
    two.compare(reveal=True)
    twice = [2 * number for number in range(4 + 1 + 1 + 13)]
    assert two.held[:-1] == twice
    assert two.held[-1] == twice[-1] + 2


@pytest.mark.parametrize("exact", [False, True])
def test_time_limit_is_checked_in_every_round(exact: bool) -> None:
    whole = ServerPair("xyz", "xyy")
    whole.compare(exact=exact)
    began, ended = 1000.0, whole.world.now
    look = (2 if exact else 4) * STATEMENT
    for part in range(30):  # a scan that has started is finished
        two = ServerPair("xyz", "xyy")
        until = began + (ended - began) * part / 40
        result = two.compare(exact=exact, until=until)
        sums = began + look * (1 if exact else 3) + sum(recheck.ROW_PAUSES[:3])
        assert two.world.now <= max(until, sums) + look + max(recheck.ROW_PAUSES)
        assert (result.verdict, result.code, result.covered) == ("different", "rows_differ", 0)
        assert "the table checksums differ; the time limit of the run was reached" in result.why


def test_short_run_still_produces_a_result() -> None:
    """Otherwise every run would start with this table and never report on it."""
    for there, here, verdict in (("xyz", "xyz", "pass"), ("xyz", "xyy", "different")):
        two = ServerPair(there, here)
        assert two.compare(until=two.world.now).verdict == verdict
    unstable = ServerPair("xyz", "xyy")
    unstable.world.writer = lambda world: world.commit(T, 2, f"v{world.count}")
    result = unstable.compare(until=unstable.world.now)
    assert (result.verdict, result.code) == ("unstable", "rows_restless")
    assert unstable.scans("p") == 3


def test_unstable_rows_are_counted_alongside_differences() -> None:
    """Rows that were stable during the checksum rounds are then written between the reads of the two servers."""
    for seed in range(10):
        two, chance, value = ServerPair("xyz", "xyy"), random.Random(seed), "a"

        def writer(world: World, two: ServerPair = two, chance: random.Random = chance) -> None:
            nonlocal value
            name, sql = world.trace[-1]
            if sql in SCANS and two.scans("p") > 3:
                value = chance.choice("ab") if name == "p" else "ab".replace(value, "")
                world.commit(T, 1, value)

        two.world.writer = writer
        result = two.compare()
        assert (result.verdict, result.difference_count) == ("different", 2)
        assert {each.key["digest"] for each in result.differences} == {digest(each)[:32] for each in "yz"}
        assert "; 2 kept changing" in result.why


def test_difference_that_keeps_changing_afterwards_is_unstable() -> None:
    two = ServerPair("xyz", "wyz")
    two.world.writer = lambda world: world.commit(T, 1, f"v{world.count}") if two.scans("p") > 3 else None
    result = two.compare()
    assert (result.verdict, result.code) == ("unstable", "rows_restless")


def test_in_flight_rows_are_not_differences() -> None:
    two = ServerPair("xyz", "xyz")
    generator = random.Random(5)
    two.world.writer = lambda world: world.commit(T, 2, generator.choice("ab"))
    result = two.compare()
    assert result.verdict in ("pass", "unstable")
    two.world.writer = lambda world: None
    assert two.compare().verdict == "pass"


def test_replica_that_does_not_catch_up_is_lagging() -> None:
    two = ServerPair("xyz", "xyz")
    two.world.nodes["r1"].applier = OFF
    two.world.commit(T, 2, "new")
    result = two.compare()
    assert (result.verdict, result.code) == ("lagging", "replica_late")


@pytest.mark.parametrize("fault", ["error", "lost", "dies"])
def test_server_failure_becomes_the_verdict(fault: str) -> None:
    whole = ServerPair("xy", "xz")
    whole.compare()
    for number in range(1, whole.world.count + 1):
        two = ServerPair("xy", "xz")
        two.world.faults[number] = fault
        result = two.compare()
        assert (result.verdict, result.code) == ("error", "sql_error" if fault == "error" else "connection_lost")


def test_mutant_xor_without_sum(monkeypatch: pytest.MonkeyPatch) -> None:
    """Duplicate rows cancel out."""
    monkeypatch.setattr(keyless_compare, "_content", lambda row: str(int(row.get("number", row.get("content", 0))) % 2))
    with pytest.raises(AssertionError):
        test_counts_are_reported_and_values_only_with_reveal()


# --- a replica that is ahead -----------------------------------------------------------------------------------------
HANGS = "0000000a-0000-0000-0000-000000000000:7"


def test_commit_waiting_on_primary_is_not_a_difference() -> None:
    two = ServerPair("xy", "xyz")
    two.world.nodes["r1"].errant = HANGS
    result = two.compare()
    assert (result.verdict, result.code, result.difference_count) == ("unstable", "replica_ahead", 0)


def test_rows_are_judged_once_primary_has_committed() -> None:
    two = ServerPair("xy", "xyz")
    two.world.nodes["r1"].errant = HANGS

    def commits(sql: str) -> None:
        if "WAIT_FOR" in sql:
            two.world.nodes["p"].errant = HANGS
            two.world.held("p", "bag").rows[3] = "z"

    two.world.nodes["p"].before = commits
    assert two.compare().verdict == "pass"


def test_mutant_no_replica_ahead_check(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(recheck, "is_ahead", lambda *_given: False)
    with pytest.raises(AssertionError):
        test_commit_waiting_on_primary_is_not_a_difference()
