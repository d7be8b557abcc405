# SPDX-License-Identifier: GPL-3.0-or-later
"""Mode ``recent_binlog`` marks a transaction as verified only if all its rows were found identical."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Optional
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.cascades import Cascades
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent import prepare as recent
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent.prepare import RecentOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows import chunks
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed
from ansible_collections.lossless.mysql_ha.tests.unit.consistency.simulated_run import (
    Held,
    Killed,
    TableName,
    World,
    verdicts,
)

BINLOG = "recent_binlog"
HOUR = 3600.0


class Log:
    """The primary's binlog as seen on the checking host: one file with ``upto`` transactions.

    ``scans``: the GTID set requested by each scan.
    """

    def __init__(self, world: World) -> None:
        self.world = world
        self.upto: Optional[int] = None
        self.written = world.now
        self.scans: list[GtidSet] = []
        self.seconds = 0.0

    def scan(self, _paths: Any, wanted: GtidSet, *, lately: GtidSet, **_more: Any) -> Any:
        self.scans.append(wanted)
        self.world.now += self.seconds
        there = self.world.committed if self.upto is None else self.world.committed[: self.upto]
        tables: dict[TableName, list[int]] = {}
        seen = EMPTY
        for number, (named, key, _value) in enumerate(there, 1):
            gtid = GtidSet.parse(f"{self.world.primary.uuid}:{number}")
            seen |= gtid
            if gtid <= wanted:
                tables.setdefault(named, []).append(key)
        found = mock.Mock(missing=wanted - seen, problems=())
        found.tables = {named: Keys(sorted(set(keys))) for named, keys in tables.items()}
        found.reasons = lambda *_named: ("missing_transactions",) if found.missing - lately else ()
        return found

    @staticmethod
    def last_writer(*_given: Any, **_more: Any) -> dict[Any, str]:
        return {}

    @contextmanager
    def patched(self) -> Iterator[None]:
        with (
            mock.patch.object(recent.touched, "scan", self.scan),
            mock.patch.object(recent.touched, "last_writer", self.last_writer),
            mock.patch.object(recent, "read_index", lambda path: ["binlog.1"]),
            mock.patch.object(recent, "before", lambda path: EMPTY),
            mock.patch.object(recent, "_modified_at", lambda path: self.written),
            mock.patch.object(recent.Recent, "_cascades", lambda self: Cascades(())),
            mock.patch.object(recent.Recent, "_altered", lambda self: []),
        ):
            yield


class Keys(list[int]):
    columns = ("id",)

    @property
    def keys(self) -> int:
        return len(self)

    def __iter__(self) -> Iterator[Any]:
        return ((key,) for key in super().__iter__())


def world(*, wrong: str = "b") -> tuple[World, Log]:
    """Build three tables with one transaction each. In table ``wrong``, r1 has a local change to a row."""
    cluster = World({name: Held({1: "v1", 2: "v2"}) for name in "abc"})
    for name in "abc":
        cluster.commit(TableName("s", name), 2, "new")
    for node in cluster.nodes.values():
        node.apply()
    if wrong:
        cluster.held("r1", wrong).rows[2] = "LOST"
    return cluster, Log(cluster)


def go(cluster: World, log: Log, directory: Path, **asked: Any) -> dict[str, Any]:
    given = {
        "modes": (BINLOG,),
        "recent": RecentOptions(binlog_index="index"),
        "state_directory": str(directory),
        **asked,
    }
    log.written = cluster.now if log.upto is None else log.written
    with log.patched():
        return cluster.run(**given)


def in_parts(cluster: World, log: Log, directory: Path, **asked: Any) -> dict[str, Any]:
    """Run in several invocations, as the playbook does."""
    state: Optional[Mapping[str, Any]] = None
    for _part in range(50):
        report = go(cluster, log, directory, part=0.001, state=state, **asked)
        state = report["under_way"]
        if not state:
            return report
    raise AssertionError("the run does not finish")


def test_verified_transactions_are_not_checked_again(tmp_path: Path) -> None:
    cluster, log = world(wrong="")
    assert go(cluster, log, tmp_path)["verdict"] == "pass"
    assert go(cluster, log, tmp_path)["verdict"] == "pass"
    assert log.scans[0] and not log.scans[1]
    cluster.commit(TableName("s", "a"), 1, "newer")
    assert go(cluster, log, tmp_path)["verdict"] == "pass"
    assert log.scans[2] == GtidSet.parse(f"{cluster.primary.uuid}:5")


@pytest.mark.parametrize("way", [go, in_parts])
def test_difference_is_reported_until_fixed(way: Callable[..., dict[str, Any]], tmp_path: Path) -> None:
    cluster, log = world(wrong="a")
    for _run in range(3):
        report = way(cluster, log, tmp_path)
        assert verdicts(report)["a", "r1"][0] == "different" and verdicts(report)["a", "r2"][0] == "pass"
        cluster.commit(TableName("s", "c"), 1, "more")
    cluster.held("r1", "a").rows[2] = "new"
    assert way(cluster, log, tmp_path)["verdict"] == "pass"


@pytest.mark.extended
@pytest.mark.parametrize("fault", ["error", "lost", "dies"])
@pytest.mark.parametrize(("way", "step"), [(go, 1), (in_parts, 4), pytest.param(in_parts, 1, marks=pytest.mark.long)])
def test_next_run_finds_difference_after_any_fault(
    fault: str, way: Callable[..., dict[str, Any]], step: int, tmp_path: Path
) -> None:
    cluster, log = world()
    way(cluster, log, tmp_path / "clean")
    for number in range(1, cluster.count + 1, step):
        cluster, log = world()
        cluster.faults[number] = fault
        try:
            way(cluster, log, tmp_path / str(number))
        except HaError as error:
            assert error.next_step or error.code == "sql_error"
        for node in cluster.nodes.values():
            node.down = False
        # An interrupted run resumes and reports its earlier findings.
        assert verdicts(way(cluster, log, tmp_path / str(number)))["b", "r1"][0] != "pass", number
        assert verdicts(way(cluster, log, tmp_path / str(number)))["b", "r1"][0] == "different", number


def test_killed_run_finds_difference_on_resume_and_afterwards(tmp_path: Path) -> None:
    cluster, log = world()
    go(cluster, log, tmp_path / "clean")
    for number in range(1, cluster.count + 1):
        cluster, log = world()
        cluster.faults[number] = "killed"
        with pytest.raises(Killed):
            go(cluster, log, tmp_path / str(number))
        for _run in range(2):
            assert verdicts(go(cluster, log, tmp_path / str(number)))["b", "r1"][0] == "different", number


def test_tables_skipped_at_time_limit_are_compared_by_next_run(tmp_path: Path) -> None:
    clean = world()
    go(*clean, tmp_path / "clean")
    for seconds in (0.001, *(0.05 * step for step in range(1, 40))):
        cluster, log = world()
        first = go(cluster, log, tmp_path / str(seconds), limits=run.Limits(within=seconds))
        for _run in range(2):
            found = verdicts(go(cluster, log, tmp_path / str(seconds)))
            assert found["b", "r1"][0] == "different", (seconds, verdicts(first))


def test_commits_between_invocations_belong_to_next_run(tmp_path: Path) -> None:
    cluster, log = world(wrong="")
    first = go(cluster, log, tmp_path, part=0.001)
    assert first["under_way"]["done"] and first["under_way"]["executed"]
    cluster.commit(TableName("s", "a"), 2, "later")
    for node in cluster.nodes.values():
        node.apply()
    cluster.held("r1", "a").rows[2] = "LOST"
    report = first
    while report["under_way"]:
        report = go(cluster, log, tmp_path, part=0.001, state=report["under_way"])
    assert report["verdict"] == "pass", "table a was compared before"
    assert verdicts(in_parts(cluster, log, tmp_path))["a", "r1"][0] == "different"


def test_absent_replica_is_compared_from_its_last_verified_gtids(tmp_path: Path) -> None:
    cluster, log = world(wrong="")
    assert go(cluster, log, tmp_path)["verdict"] == "pass"
    cluster.commit(TableName("s", "b"), 1, "while it is away")
    cluster.nodes["r2"].apply()
    cluster.nodes["r1"].down = True
    for _run in range(3):
        assert go(cluster, log, tmp_path)["verdict"] == "error"
        cluster.now += HOUR
    cluster.nodes["r1"].down = False
    cluster.nodes["r1"].apply()
    cluster.held("r1", "b").rows[1] = "LOST"
    assert verdicts(go(cluster, log, tmp_path))["b", "r1"][0] == "different"


def test_limits_and_reveal_do_not_invalidate_state(tmp_path: Path) -> None:
    cluster, log = world()
    assert go(cluster, log, tmp_path)["verdict"] == "different"
    cluster.now += 2 * HOUR
    found = go(cluster, log, tmp_path, reveal=True, limits=run.Limits(listed=5))
    assert verdicts(found)["b", "r1"][0] == "different"


def test_table_created_after_listing_belongs_to_next_run(tmp_path: Path) -> None:
    cluster, log = world(wrong="")
    named = TableName("s", "d")

    def created(sql: str) -> None:
        if "WHERE TABLE_TYPE = 'BASE TABLE'" in sql and named not in cluster.primary.tables:
            for node in cluster.nodes.values():
                node.tables[named] = Held({})
            listed.append(sql)

    listed: list[str] = []
    cluster.nodes["r2"].before = created  # queried last
    go(cluster, log, tmp_path)
    assert listed
    cluster.commit(named, 1, "new")
    for node in cluster.nodes.values():
        node.apply()
    cluster.held("r1", "d").rows[1] = "LOST"
    assert verdicts(go(cluster, log, tmp_path))["d", "r1"][0] == "different"


def test_gtid_reset_invalidates_verified_gtids(tmp_path: Path) -> None:
    cluster, log = world(wrong="")
    assert go(cluster, log, tmp_path)["verdict"] == "pass"
    kept = cluster.committed
    cluster.committed = []
    cluster.commit(TableName("s", "b"), 1, "after the reset")
    for node in cluster.nodes.values():
        node.done = 0
        node.apply()
    assert len(kept) > len(cluster.committed)
    cluster.held("r1", "b").rows[1] = "LOST"
    for _run in range(2):
        report = go(cluster, log, tmp_path)
        assert verdicts(report)["b", "r1"][0] == "different"
        assert all("gtids_reset" in each["why"] for each in report["tables"])
    cluster.now += 2 * HOUR  # beyond the first run's window
    assert verdicts(go(cluster, log, tmp_path))["b", "r1"][0] == "different", "as long as one of them differs"
    cluster.held("r1", "b").rows[1] = "after the reset"
    assert go(cluster, log, tmp_path)["verdict"] == "pass"
    assert not any("gtids_reset" in each["why"] for each in go(cluster, log, tmp_path)["tables"])


def test_lagging_binlog_copies_are_verified_up_to_their_end(tmp_path: Path) -> None:
    cluster, log = world(wrong="")
    log.upto = 3  # without the transaction of table c
    assert go(cluster, log, tmp_path)["verdict"] == "pass"
    cluster.held("r1", "c").rows[2] = "LOST"
    assert go(cluster, log, tmp_path)["verdict"] == "pass", "it is not in the log yet"
    log.upto = None
    assert verdicts(go(cluster, log, tmp_path))["c", "r1"][0] == "different"


def test_stale_binlog_copies_are_an_error(tmp_path: Path) -> None:
    cluster, log = world(wrong="c")
    log.upto = 3
    cluster.now += 2 * HOUR
    report = go(cluster, log, tmp_path)
    assert {code for _verdict, code in verdicts(report).values()} == {"log_behind"} and report["verdict"] == "error"
    assert len(log.scans) == 1, "it is read once for all tables"


def test_invocation_lasts_longer_than_binlog_scan(tmp_path: Path) -> None:
    cluster, log = world(wrong="")
    log.seconds = 5.0
    in_parts(cluster, log, tmp_path)
    assert len(log.scans) == 1


def test_mutant_everything_is_marked_verified(tmp_path: Path) -> None:
    with mock.patch.object(run._Run, "_all_passed", lambda self, replica, mode: True), pytest.raises(AssertionError):
        test_difference_is_reported_until_fixed(in_parts, tmp_path)


def test_mutant_each_invocation_uses_current_gtids(tmp_path: Path) -> None:
    def forgetful(self: Any) -> GtidSet:
        self._state.executed = ""
        self._state.executed = str(begin(self))
        return GtidSet.parse(self._state.executed)

    begin = recent.Recent.begin
    with mock.patch.object(recent.Recent, "begin", forgetful), pytest.raises(AssertionError):
        test_commits_between_invocations_belong_to_next_run(tmp_path)


def test_server_error_is_retried_for_next_table(tmp_path: Path) -> None:
    """A problem with the files persists for the run, but a failed query may succeed for the next table."""
    cluster, log = world(wrong="")
    calls = []

    def cascades(self: Any) -> Cascades:
        calls.append(1)
        if len(calls) == 1:
            raise StatementFailed("sql_error", "no", errno=1290, evidence={"member": "p"})
        return Cascades(())

    with log.patched(), mock.patch.object(recent.Recent, "_cascades", cascades):
        found = verdicts(
            cluster.run(
                modes=(BINLOG,), recent=RecentOptions(binlog_index="index"), state_directory=os.fspath(tmp_path)
            )
        )
    assert {verdict for verdict, _code in found.values()} == {"error", "pass"}


def test_full_comparison_resumes_in_next_invocation(tmp_path: Path) -> None:
    cluster, log = world(wrong="")
    named = TableName("s", "b")
    for node in cluster.nodes.values():
        node.tables[named].rows.update({number: f"v{number}" for number in range(3, 9)})
    scan = log.scan

    def handed_over(*given: Any, **more: Any) -> Any:
        found = scan(*given, **more)
        found.reasons = lambda *asked: ("ddl",) if asked == named else ()
        return found

    log.scan = handed_over  # type: ignore[method-assign]
    places, state = [], None
    with mock.patch.object(chunks, "_FIRST", 1), mock.patch.object(chunks, "LEAST", 1):
        for _part in range(50):
            report = go(cluster, log, tmp_path, part=0.001, state=state)
            state = report["under_way"]
            if not state:
                break
            places.append(state["place"]["after"] if state["place"] else None)
    assert report["verdict"] == "pass" and len({str(each) for each in places}) > 3, places


def test_last_writer_search_has_a_time_limit(tmp_path: Path) -> None:
    cluster, log = world()
    for name in "ac":
        cluster.held("r1", name).rows[2] = "LOST"
    searched: list[Any] = []

    def last_writer(*given: Any, **_more: Any) -> dict[Any, str]:
        searched.append(given)
        cluster.now += recent._WRITERS_WITHIN + 1
        return {}

    with mock.patch.object(Log, "last_writer", staticmethod(last_writer)):
        assert go(cluster, log, tmp_path)["verdict"] == "different"
    assert len(searched) == 1
