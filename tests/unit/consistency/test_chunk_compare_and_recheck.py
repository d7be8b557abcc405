# SPDX-License-Identifier: GPL-3.0-or-later
"""Mode whole and the row recheck, against in-memory servers that write, lag, lock and fail.

For each required property, a mutant of the responsible code shows that the test can fail.
"""

from __future__ import annotations

import contextlib
import random
from collections.abc import Callable, Iterator
from typing import Any, Optional
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import chunk_compare, findings, recheck
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.queries import Key
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows import confirmation
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows.lookup import Range, RowLookupError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed
from ansible_collections.lossless.mysql_ha.tests.unit.consistency.simulated_pair import (
    HANGS,
    NUMBERED,
    PAIRED,
    STATEMENT,
    Contents,
    Replica,
    World,
    compare,
    rechecking,
)
from hypothesis import given, settings
from hypothesis import strategies as st

Writer = Callable[[World], None]
SMALL, BATCH = 5, 4


@pytest.fixture(autouse=True)
def _small_ranges() -> Iterator[None]:
    with mock.patch.object(chunk_compare, "SMALL", SMALL), mock.patch.object(recheck, "BATCH", BATCH):
        yield


def numbers(count: int) -> Contents:
    return {(number,): f"v{number}" for number in range(count)}


def writing(seed: int, keys: list[Key], rate: float, *, deletes: bool = False) -> Writer:
    """Build a writer that changes rows at this rate per second, at random times."""
    dice = random.Random(seed)
    next_at = [dice.expovariate(rate)]
    count = [0]

    def write(world: World) -> None:
        while next_at[0] <= world.now:
            next_at[0] += dice.expovariate(rate)
            count[0] += 1
            gone = deletes and dice.random() < 0.4
            world.commit({dice.choice(keys): None if gone else f"w{count[0]}"})

    return write


def flipping(seed: int) -> Writer:
    """Build a writer that inserts and deletes keys, always with the same values, faster than they can be read."""
    dice = random.Random(seed)

    def flip(world: World) -> None:
        for number in range(20):
            world.commit({(number,): dice.choice([None, "there"])})

    return flip


def toggling(seed: int) -> Writer:
    """Build a writer that alternates rows between two states."""
    dice = random.Random(seed)

    def toggle(world: World) -> None:
        for number in range(20):
            world.commit({(number,): dice.choice(["on", "off"])})

    return toggle


def churning(seed: int) -> Writer:
    """Build a writer that never repeats a row value and sometimes deletes rows."""
    dice = random.Random(seed)

    def churn(world: World) -> None:
        for number in range(20):
            world.commit({(number,): None if dice.random() < 0.2 else str(dice.random())})

    return churn


def summary(world: World, **limits: Any) -> dict[str, tuple[str, set[tuple[Any, ...]]]]:
    """Return the verdict and the differing keys with their kinds, by replica."""
    return {
        name: (result.verdict, {(*map(int, each.key.values()), each.kind) for each in result.differences})
        for name, result in compare(world, **{"rows": 10, **limits}).items()
    }


# All real differences are found, and no others


@st.composite
def plants(draw: st.DrawFn) -> dict[Key, Optional[str]]:
    return draw(
        st.dictionaries(
            st.tuples(st.integers(-3, 63).filter(lambda number: number % 2)),
            st.one_of(st.none(), st.just("other")),
            min_size=1,
            max_size=12,
        )
    )


def kind(key: Key, value: Optional[str], rows: Contents) -> Optional[str]:
    if value is None:
        return findings.MISSING if key in rows else None
    return findings.VALUE if key in rows else findings.EXTRA


EVEN: list[Key] = [(number,) for number in range(0, 60, 2)]


@settings(max_examples=80)
@given(plants(), st.integers(0, 99), st.sampled_from([0.1, 5.0, 60.0]), st.sampled_from([0.0, 0.2, 3.0]))
def test_stable_differences_are_found_under_concurrent_writes(
    planted: dict[Key, Optional[str]], seed: int, rate: float, lag: float
) -> None:
    rows = numbers(60)
    world = World(rows, writer=writing(seed, EVEN, rate, deletes=True))
    Replica(world, "r1", rows, lag=lag, planted=planted)
    Replica(world, "r2", rows)
    wanted = {(*key, kind(key, value, rows)) for key, value in planted.items() if kind(key, value, rows)}
    result = summary(world)
    assert result["r1"] == (findings.DIFFERENT if wanted else result["r1"][0], wanted)
    assert result["r2"][0] in (findings.PASS, findings.UNSTABLE) and not result["r2"][1]


@settings(max_examples=60)
@given(
    st.integers(0, 999),
    st.sampled_from([1.0, 30.0, 200.0]),
    st.integers(1, 30),
    st.sampled_from([0.0, 0.02, 0.5, 5.0]),
    st.sampled_from([0.0, 0.02, 0.1]),
    st.booleans(),
)
def test_a_replica_that_only_lags_never_differs(
    seed: int, rate: float, hot: int, lag: float, unseen: float, deletes: bool
) -> None:
    rows = numbers(40)
    world = World(rows, writer=writing(seed, EVEN[:hot], rate, deletes=deletes), unseen=unseen)
    Replica(world, "r", rows, lag=lag)
    result = summary(world)["r"]
    assert result[0] in (findings.PASS, findings.UNSTABLE, findings.LAGGING) and not result[1]
    assert world.longest_lock <= 2.0 + 0.2 + 4 * STATEMENT


def hot(lag: float) -> World:
    rows = numbers(20)
    world = World(rows, writer=writing(1, [(3,)], 1000.0))
    Replica(world, "r", rows, lag=lag)
    return world


def test_hot_row_is_compared_under_a_lock() -> None:
    world = hot(0.05)
    assert summary(world)["r"] == (findings.PASS, set())
    assert 0 < world.longest_lock <= 2.0
    assert not world.locked and not world.waiting


def test_differing_hot_row_is_detected() -> None:
    """Writes to that row are lost on the replica, which keeps its first value."""
    rows = numbers(20)
    world = World(rows, writer=writing(1, [(3,)], 1000.0))
    replica = Replica(world, "r", rows)
    replica.overwrites = False
    assert summary(world)["r"] == (findings.DIFFERENT, {(3, findings.VALUE)})


def test_hot_row_is_unstable_if_locking_is_disabled() -> None:
    world = hot(0.05)
    assert summary(world, lock=0.0)["r"] == (findings.UNSTABLE, set()) and not world.longest_lock


def test_hot_row_on_lagging_replica_is_unstable() -> None:
    """It cannot be compared within the lock time limit."""
    world = hot(4.0)
    assert summary(world)["r"] == (findings.UNSTABLE, set())
    assert 0 < world.longest_lock <= 2.1


@pytest.mark.parametrize("make", [flipping, toggling, churning])
def test_alternating_row_is_not_a_difference(make: Callable[[int], Writer]) -> None:
    """It looks unchanged whenever it returns, and a row that does not exist cannot be locked."""
    for seed in range(4):
        rows = numbers(25)
        world = World(rows, writer=make(seed))
        Replica(world, "r", rows)
        found = summary(world)["r"]
        assert found[0] in (findings.PASS, findings.UNSTABLE) and not found[1], seed


def test_composite_key_boundaries_are_queried() -> None:
    rows: Contents = {(one, two): f"{one}" for one in range(7) for two in range(9)}
    world = World(rows)
    Replica(world, "r", rows, planted={(3, 3): None, (3, 99): "x", (6, 8): "y", (9, 0): "z"})
    result = compare(world, PAIRED, rows=10)["r"]
    assert result.verdict == findings.DIFFERENT and result.rows == 63 and result.covered == 1.0
    assert {(*each.key.values(), each.kind) for each in result.differences} == {
        ("3", "3", "missing"),
        ("3", "99", "extra"),
        ("6", "8", "value"),
        ("9", "0", "extra"),
    }


# A replica that does not keep up


def test_a_replica_that_never_catches_up_lags() -> None:
    rows = numbers(30)
    world = World(rows, writer=writing(1, EVEN, 20.0))
    Replica(world, "still", rows).stands_still = True
    Replica(world, "r", rows)
    result = summary(world)
    assert result["still"] == (findings.LAGGING, set()) and result["r"][0] == findings.PASS


def test_replica_whose_applier_fails_on_a_difference_does_not_pass() -> None:
    """The row is missing on the replica, so the update fails and the applier stops."""
    rows = numbers(30)
    world = World(rows, writer=writing(1, EVEN, 20.0))
    Replica(world, "r", rows, planted={(2,): None})
    assert summary(world)["r"][0] in (findings.LAGGING, findings.DIFFERENT)


# Errors at any statement

LOST = StatementFailed("connection_lost", "gone")


def broken(at: int, server: str, closes: bool) -> tuple[World, dict[str, str]]:
    rows = numbers(30)
    world = World(rows, writer=writing(3, [(2,)], 100.0))
    Replica(world, "r1", rows, planted={(5,): "other", (21,): None})
    Replica(world, "r2", rows, lag=0.05)
    target = world.primary if server == "p" else world.replicas[server]
    target.fails_at, target.closes = at, closes
    verdicts = {name: result.verdict for name, result in compare(world, rows=10).items()}
    return world, verdicts


@pytest.mark.parametrize("server", ["p", "r1", "r2"])
@pytest.mark.parametrize("closes", [False, True])
def test_an_error_at_any_statement_is_a_verdict(server: str, closes: bool) -> None:
    reached = 0
    for at in range(1, 400):
        world, verdicts = broken(at, server, closes)
        assert set(verdicts) == {"r1", "r2"}
        assert verdicts["r1"] in (findings.DIFFERENT, findings.ERROR)
        struck = (world.primary if server == "p" else world.replicas[server]).fails_at is None
        if struck and server != "r1":
            assert verdicts["r2"] == findings.ERROR, at
        else:
            assert verdicts["r2"] == findings.PASS, at
        assert world.longest_lock <= 2.1
        if not struck:
            break
        reached = at
    assert reached > 10


def test_corrupt_index_is_an_error_of_that_replica_only() -> None:
    rows = numbers(30)
    world = World(rows)
    Replica(world, "r1", rows, planted={(5,): "other"}).damaged = True
    Replica(world, "r2", rows, planted={(6,): "other"})
    Replica(world, "r3", rows)
    result = {name: (each.verdict, each.code) for name, each in compare(world, rows=10).items()}
    assert result == {"r1": ("error", "rows_unreadable"), "r2": ("different", "rows_differ"), "r3": ("pass", "")}


# Memory bounds and stop conditions


def test_a_run_keeps_a_bounded_number_of_rows() -> None:
    rows = numbers(400)
    world = World(rows)
    Replica(world, "r", dict.fromkeys(rows, "other"))
    result = compare(world, rows=50, differences=60, listed=7)["r"]
    assert result.verdict == findings.DIFFERENT and len(result.differences) == 7
    assert 60 <= result.difference_count < 60 + SMALL + BATCH and "stopped early" in result.why and result.covered < 1
    assert world.longest_answer <= 60 + SMALL + 1


def test_incompletely_listed_chunk_does_not_pass() -> None:
    """A small chunk has grown large by the time it is listed, so some rows are not checked."""
    rows = numbers(9)
    world = World(rows)
    replica = Replica(world, "r", rows, planted={(5,): "other"})
    real = world.primary.answer

    def answer(sql: str, values: Any) -> list[Any]:
        if sql == "rows_of" and not world.log:
            world.commit({(5,): "healed", **{(number,): "new" for number in range(1000, 1400)}})
            replica.apply()
            replica.rows.pop((1399,))
        return real(sql, values)

    with mock.patch.object(world.primary, "answer", answer):
        result = compare(world, rows=1000, differences=20)["r"]
    assert (result.verdict, result.difference_count) == (findings.UNSTABLE, 0)
    assert world.longest_answer <= 20 + SMALL + 1


def test_time_limit_is_reported() -> None:
    rows = numbers(100)
    world = World(rows)
    Replica(world, "r", rows)
    result = compare(world, rows=10, until=0.05)["r"]
    assert (result.verdict, result.code) == (findings.SKIPPED, "not_finished") and 0 < result.covered < 1


def test_waiting_for_a_replica_does_not_shrink_chunks() -> None:
    """Otherwise, with thirty seconds of replication lag, the table would never be finished."""

    def ranges(lag: float) -> int:
        rows = numbers(60_000)
        world = World(rows, writer=writing(1, [(1,)], 1.0))
        Replica(world, "r", rows, lag=lag)
        world.sleep(5)
        found = 0

        def count(work: Any, *, within: float) -> Any:
            nonlocal found
            found += 1
            return {name: function() for name, function in work.items()}

        with mock.patch.object(chunk_compare, "in_parallel", count):
            chunk_compare.WholeTable(
                whole_table(), world.primary, dict(world.replicas), chunk_compare.Limits(),  # type: ignore[arg-type]
                clock=world.clock, sleep=world.sleep,
            ).run()  # fmt: skip
        return found

    assert ranges(30.0) == ranges(0.0)


def whole_table() -> Any:
    from ansible_collections.lossless.mysql_ha.tests.unit.consistency.simulated_pair import SymbolicTable, TableName

    return SymbolicTable(TableName("s", "t"), NUMBERED)


def test_rows_inserted_above_maximum_are_also_chunked() -> None:
    """Otherwise, an hour after the start, the last chunk would hold an hour of inserts."""
    rows = numbers(40)
    world = World(rows)
    last = [100]

    def append(world: World) -> None:
        if last[0] < 400:
            world.commit({(number,): "new" for number in range(last[0], last[0] + 10)})
            last[0] += 10

    world.writer = append
    Replica(world, "r", rows)
    sizes: list[int] = []
    real = chunk_compare.WholeTable._compare_chunk

    def spy(self: chunk_compare.WholeTable, range_: Range) -> tuple[int, float]:
        found = real(self, range_)
        sizes.append(found[0])
        return found

    with mock.patch.object(chunk_compare.WholeTable, "_compare_chunk", spy):
        assert compare(world, rows=20)["r"].verdict == findings.PASS
    assert max(sizes) <= 20 + 2 * 10


# Recheck alone


def test_row_missing_on_both_servers_matches() -> None:
    world = World({})
    again = rechecking(world, Replica(world, "r", {}))
    again.add([(1,), (2,)])
    again.flush()
    assert (again.rows, again.difference_count, again.unstable) == (2, 0, 0)


def test_duplicate_key_is_rechecked_once() -> None:
    world = World(numbers(3))
    again = rechecking(world, Replica(world, "r", numbers(3), planted={(1,): "x"}))
    again.add([(1,), (1,), (2,)])
    again.flush()
    again.flush()
    assert (again.rows, again.difference_count) == (2, 1)


def test_locks_of_a_hung_process_expire() -> None:
    """The server itself ends the transaction after its wait_timeout."""
    world = World(numbers(3), writer=writing(1, [(1,)], 200.0))
    replica = Replica(world, "r", numbers(3), lag=0.05)
    result: list[tuple[str, Any]] = []
    real = world.primary.query

    def spy(sql: str, values: Any = (), **more: Any) -> Any:
        result.append((sql, tuple(values)))
        return real(sql, values, **more)

    with mock.patch.object(world.primary, "query", spy):
        again = rechecking(world, replica)
        again.add([(1,)])
        again.flush()
    words = [sql.split(" ")[0] + str(values if "wait_timeout = " in sql else "") for sql, values in result]
    begins, ends = words.index("START"), words.index("ROLLBACK")
    assert words[begins - 1] == "SET(3,)" and words[ends + 1] == "SET(28800,)" and begins < ends


# Mutants


@contextlib.contextmanager
def mutant(target: Any, name: str, value: Any) -> Iterator[None]:
    with mock.patch.object(target, name, value):
        yield


def unstable(make: Callable[[int], Writer]) -> Callable[[int], World]:
    def world(seed: int) -> World:
        rows = numbers(25)
        made = World(rows, writer=make(seed))
        Replica(made, "r", rows)
        return made

    return world


def planted_world(**more: Any) -> World:
    rows = numbers(60)
    world = World(rows, writer=writing(1, EVEN, 20.0))
    Replica(world, "r", rows, planted={(5,): "other", (7,): None, (61,): "x"}, **more)
    return world


def busy(lag: float, unseen: float = 0.0) -> Callable[[int], World]:
    """Build a cluster with many occasionally written rows and a replica that always lags."""

    def world(seed: int) -> World:
        rows = numbers(300)
        made = World(rows, writer=writing(seed, list(rows), 60.0), unseen=unseen)
        Replica(made, "r", rows, lag=lag)
        made.sleep(lag + 1)
        return made

    return world


def always(value: Any) -> Callable[..., Any]:
    return lambda *_arguments, **_more: value


def no_barrier(session: Any, gtids: str, *, timeout: float, statement: float) -> bool:
    return True


def gtids_before(self: Any, key: Key) -> Any:
    """Mutate the locking so that a missing row counts as locked."""
    there = self._read(self._primary, [key])
    here = self._read(self._replica, [key])
    return None if there.get(key) == here.get(key) else confirmation.Mismatch(there.get(key), here.get(key), 4)


def verdicts(make: Callable[[int], World]) -> set[str]:
    return {result[0] for seed in range(4) for result in summary(make(seed), rows=100).values()}


def test_unmutated_code_passes_the_mutant_scenarios() -> None:
    assert summary(planted_world())["r"] == (
        findings.DIFFERENT,
        {(5, findings.VALUE), (7, findings.MISSING), (61, findings.EXTRA)},
    )
    for make in (busy(0.5, 0.1), busy(10.0), *map(unstable, (flipping, toggling, churning))):
        assert verdicts(make) <= {findings.PASS, findings.UNSTABLE}


@pytest.mark.extended
@pytest.mark.parametrize(
    ("target", "name", "value", "make"),
    [
        (recheck, "ROW_CONFIRMED_BY", 1, busy(2.0, 1.0)),  # one round is enough
        (recheck, "ROW_CONFIRMED_BY", confirmation.CONFIRMED_BY, unstable(toggling)),  # three rounds are enough
        (recheck, "ROW_CONFIRMED_BY", confirmation.CONFIRMED_BY, unstable(flipping)),
        (recheck, "wait_executed", no_barrier, busy(10.0)),  # no wait for the replica
        (recheck, "executed", always(""), busy(10.0)),  # it waits for the wrong GTIDs
        (recheck.Recheck, "_while_locked", gtids_before, unstable(churning)),  # a missing row counts as locked
    ],
)
def test_mutants_that_report_false_differences(
    target: Any, name: str, value: Any, make: Callable[[int], World]
) -> None:
    # Disable the final read, which would compensate for some of them.
    with (
        mutant(target, name, value),
        mutant(recheck.Recheck, "_confirm_after_primary_catches_up", lambda self, different: different),
    ):
        assert findings.DIFFERENT in verdicts(make)


def no_last_range(self: chunk_compare.WholeTable, counter: Any, after: Any, rows: int) -> Any:
    """Mutate the last chunk to end at the primary's maximum key."""
    if after is not None and after[0] >= counter.most:
        return None
    return (min((after[0] if after else counter.least - 1) + rows, counter.most),)


@pytest.mark.parametrize(
    ("target", "name", "value"),
    [
        (recheck.Recheck, "flush", always(None)),  # pending keys are never rechecked
        (chunk_compare.WholeTable, "_checksum_matches", always(True)),  # every chunk matches
        (chunk_compare.WholeTable, "_compare_small_chunk", always(None)),  # a differing chunk is not narrowed down
        (chunk_compare.WholeTable, "_list_rows", always({})),  # rows on only one server are missed
        (recheck, "ROW_CONFIRMED_BY", 99),  # nothing is ever confirmed
    ],
)
def test_mutants_that_miss_differences(target: Any, name: str, value: Any) -> None:
    with mutant(target, name, value):
        assert summary(planted_world(), lock=0.0)["r"][0] != findings.DIFFERENT


def test_mutant_that_swallows_errors_passes_wrongly() -> None:
    """This is why a replica's errors must become its verdict."""

    def swallow(self: chunk_compare.WholeTable, replica: Any, work: Callable[[], None]) -> None:
        with contextlib.suppress(StatementFailed, recheck.Lagging, RowLookupError):
            work()

    with mutant(chunk_compare.WholeTable, "_guarded", swallow), pytest.raises(AssertionError):
        for at in range(1, 60):
            _world, result = broken(at, "r2", False)
            assert result["r2"] in (findings.ERROR, findings.PASS)
            assert result["r2"] == findings.ERROR or at > 40


def test_mutant_that_counts_wait_time_shrinks_chunks() -> None:
    size = chunk_compare.ChunkSize(0.4)
    for _compare_chunk in range(9):
        size.took(size.rows, 30.0)
    assert size.rows == 1000


# --- a replica that is ahead -----------------------------------------------------------------------------------------
def hanging(until: float, **more: Any) -> World:
    """Build a cluster with a row that is on the replica but awaits semi-sync acknowledgement on the primary."""
    world = World(numbers(10))
    world.hanging, world.hangs_until = {(77,): "in flight"}, until
    Replica(world, "r1", numbers(10), **more)
    return world


@pytest.mark.parametrize("planted", [{}, {(3,): "other"}], ids=["nothing else", "and a row that differs"])
def test_commit_waiting_on_primary_is_not_a_difference(planted: dict[Key, Optional[str]]) -> None:
    result = compare(hanging(float("inf"), planted=planted), catch_up=5.0)["r1"]
    assert (result.verdict, result.code, result.difference_count) == (findings.UNSTABLE, "replica_ahead", 0)
    assert "Do not repair anything" in result.next_step


def test_rows_are_judged_if_primary_commits_in_time() -> None:
    assert compare(hanging(3.0))["r1"].verdict == findings.PASS
    result = compare(hanging(3.0, planted={(3,): "other"}))["r1"]
    assert [each.key["id"] for each in result.differences] == ["3"]


def test_primary_is_not_expected_to_execute_known_errant_gtids() -> None:
    world = hanging(float("inf"))
    errant = {"r1": GtidSet.parse(HANGS)}
    result = rechecking(world, world.replicas["r1"], errant=errant)
    result.add([(77,)])
    result.flush()
    assert result.difference_count == 1 and not result.ahead and world.now < 5.0


def test_mutant_no_replica_ahead_check() -> None:
    with mock.patch.object(recheck, "is_ahead", lambda *_given: False), pytest.raises(AssertionError):
        test_commit_waiting_on_primary_is_not_a_difference({})
