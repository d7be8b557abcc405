# SPDX-License-Identifier: GPL-3.0-or-later
"""Complete runs on an in-memory cluster: only real matches pass, failures are isolated, and interrupted runs resume.

The mutant tests at the end remove parts of the implementation and show that these tests notice.
"""

from __future__ import annotations

import copy
import dataclasses
import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import (
    checkpoint,
    connections,
    findings,
    run,
    table_check,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.queries import TableName
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent.prepare import RecentOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent.window import Policy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.report import summary
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rows import chunks, layout_reader, session_settings
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import OFF
from ansible_collections.lossless.mysql_ha.tests.unit.consistency.simulated_run import (
    ADMIN,
    COLUMNS,
    LOGIN,
    Held,
    Killed,
    Sim,
    World,
    keyed,
    lasting,
    verdicts,
)

TABLES = {"a": keyed(1, 2, 3), "bag": Held({1: "x", 2: "x", 3: "y"}, keyed=False), "z": keyed(5)}
OTHER_TYPE = (COLUMNS[0], {**COLUMNS[1], "type": "varchar(50)"})
OTHER_COLLATION = (COLUMNS[0], {**COLUMNS[1], "collation": "utf8mb4_0900_ai_ci"})
FAULTS = ("error", "lost", "dies")


@pytest.fixture(autouse=True)
def small_ranges(monkeypatch: pytest.MonkeyPatch) -> None:
    """Use chunks of two rows, so that a run has many points at which it can be interrupted."""
    for name, value in (("_FIRST", 2), ("LEAST", 2), ("_GROWTH", 1.0)):
        monkeypatch.setattr(chunks, name, value)
    monkeypatch.setattr(run, "_SAVE_EVERY", 0.0)


def world(**how: Any) -> World:
    return World(TABLES, **how)


def same() -> World:
    return world()


def different() -> World:
    """Every table differs on every replica."""
    cluster = world()
    for name in ("r1", "r2"):
        cluster.held(name, "a").rows[20_000] = f"other {name}"
        cluster.held(name, "bag").rows[2] = "z"
        del cluster.held(name, "z").rows[50_000]
    return cluster


def test_identical_servers_pass() -> None:
    report = same().run()
    assert report["verdict"] == "pass"
    assert report["finished"]
    assert set(verdicts(report).values()) == {("pass", "")}
    assert len(report["tables"]) == 6
    assert report["counts"] == {
        "tables": 3, "rows": 16, "rechecked": 0, "differences": 0, "by_verdict": {"pass": 6}
    }  # fmt: skip


def test_differences_are_reported_row_by_row() -> None:
    report = different().run(reveal=True)
    assert report["verdict"] == "different"
    assert set(verdicts(report).values()) == {("different", "rows_differ")}
    (a,) = [each for each in report["tables"] if (each["table"], each["replica"]) == ("a", "r1")]
    assert a["differences"] == [
        {"key": {"id": "20000"}, "kind": "value", "columns": ["c"], "primary": {"c": "v2"},
         "replica": {"c": "other r1"}, "last_writer": ""}
    ]  # fmt: skip
    assert {(each["table"], each["replica"], each["way"]) for each in report["repair"]} == {
        (f"s.{table}", replica, "clone" if table == "bag" else "rows") for table in TABLES for replica in ("r1", "r2")
    }


# --- bad input -------------------------------------------------------------------------------------------------------
@dataclasses.dataclass(frozen=True)
class Fault:
    """A fault. ``spoil`` injects it; ``tables`` are the tables of ``r1`` that get the verdict (all others pass)."""

    name: str
    spoil: Callable[[World], None]
    verdict: str
    code: str
    tables: tuple[str, ...] = ()
    server: str = ""
    asked: dict[str, Any] = dataclasses.field(default_factory=dict)


def held(name: str, **changes: Any) -> Callable[[World], None]:
    def spoil(cluster: World) -> None:
        cluster.nodes["r1"].tables[TableName("s", name)] = dataclasses.replace(cluster.held("r1", name), **changes)

    return spoil


def lacks(server: str, name: str) -> Callable[[World], None]:
    return lambda cluster: cluster.nodes[server].tables.pop(TableName("s", name)) and None


def on_r1(**changes: Any) -> Callable[[World], None]:
    def spoil(cluster: World) -> None:
        for name, value in changes.items():
            setattr(cluster.nodes["r1"], name, value)

    return spoil


def stop_applier(cluster: World) -> None:
    cluster.nodes["r1"].applier = OFF
    cluster.commit(TableName("s", "a"), 70_000, "v7")


def only_on_r1(cluster: World) -> None:
    cluster.nodes["r1"].tables[TableName("s", "more")] = keyed(1)


def dies_in_the_middle(cluster: World) -> None:
    """Crash the replica when its second table is read; the first table has three chunks."""
    seen = [0]

    def before(sql: str) -> None:
        seen[0] += sql == "aggregate"
        cluster.nodes["r1"].down = seen[0] >= 4

    cluster.nodes["r1"].before = before


BAD = (
    Fault("no such table on the replica", lacks("r1", "z"), "schema_differs", "only_on_primary", ("z",)),
    Fault("a table only on the replica", only_on_r1, "schema_differs", "only_on_returning", ("more",)),
    Fault("a column of another type", held("a", columns=OTHER_TYPE), "schema_differs", "columns", ("a",)),
    Fault("another collation", held("a", columns=OTHER_COLLATION), "schema_differs", "columns", ("a",)),
    Fault("a column more", held("a", columns=(*COLUMNS, {**COLUMNS[1], "name": "d"})), "schema_differs", "columns",
          ("a",)),
    Fault("no key", held("a", keyed=False), "schema_differs", "keys", ("a",)),
    Fault("a view in its place", held("bag", kind="VIEW"), "schema_differs", "only_on_primary", ("bag",)),
    Fault("too large without a key", held("bag", estimate=11), "skipped", "no_key", ("bag",),
          asked={"limits": run.Limits(rows_without_key=10)}),
    Fault("filters", on_r1(filtered=True), "different", "replication_filters", server="r1"),
    Fault("errant transactions", on_r1(errant="ffffffff-0000-0000-0000-000000000000:1"), "different",
          "errant_transactions", server="r1"),
    Fault("an applier that is stopped", stop_applier, "lagging", "replica_stands_still", ("a", "bag", "z"), "r1"),
    Fault("no answer", on_r1(down=True), "error", "no_answer", ("a", "bag", "z"), "r1"),
    Fault("the primary by another name", on_r1(uuid="00000001-0000-0000-0000-000000000000"), "error", "same_server",
          ("a", "bag", "z"), "r1"),
)  # fmt: skip


@pytest.mark.parametrize("case", BAD, ids=lambda case: case.name)
@pytest.mark.parametrize("mode", ["whole", "snapshot"])
def test_fault_gets_its_verdict_and_stops_nothing_else(case: Fault, mode: str) -> None:
    cluster = same()
    case.spoil(cluster)
    report = cluster.run(modes=(mode,), **case.asked)
    if mode == "snapshot" and case.code == "errant_transactions":
        case = dataclasses.replace(case, tables=("a", "bag", "z"))  # the two servers have no common GTID set
    assert report["verdict"] == case.verdict
    found = verdicts(report)
    expected = dict.fromkeys(case.tables, (case.verdict, case.code))
    assert {table: said for (table, replica), said in found.items() if replica == "r1"} == {
        **dict.fromkeys(TABLES, ("pass", "")),
        **expected,
    }
    on_r2 = {table: said[0] for (table, replica), said in found.items() if replica == "r2"}
    # A table that only r1 has is not on the primary, so r2 cannot lack it.
    expected_on_r2 = "skipped" if case.code == "no_key" and mode == "whole" else "pass"
    assert {on_r2[name] for name in TABLES if name != "bag"} == {"pass"}
    assert on_r2["bag"] == expected_on_r2
    assert {each["replica"] for each in report["servers"]} == ({case.server} if case.server else set())
    assert {each["code"] for each in report["servers"]} == ({case.code} if case.server else set())
    assert all(each["why"] and each["next_step"] for each in report["tables"] if each["verdict"] != "pass")


def test_replica_crash_is_an_error_for_remaining_tables() -> None:
    cluster = same()
    dies_in_the_middle(cluster)
    found = verdicts(cluster.run())
    assert {said[0] for (_table, replica), said in found.items() if replica == "r2"} == {"pass"}
    assert [found[(name, "r1")][0] for name in TABLES] == ["pass", "error", "error"]


def test_primary_crash_is_an_error_for_remaining_tables() -> None:
    cluster = same()

    def before(sql: str) -> None:
        cluster.primary.down = cluster.now > 1000.66

    cluster.primary.before = before
    report = cluster.run()
    said = [each["verdict"] for each in report["tables"]]
    assert said[:2] == ["pass", "pass"]
    assert set(said[2:]) == {"error"}
    assert report["verdict"] == "error"


def test_lagging_replica_is_waited_for_once_per_table() -> None:
    cluster = same()
    behind = cluster.nodes["r1"]

    def before(sql: str) -> None:
        if behind.applier != OFF:
            behind.applier = OFF
            cluster.commit(TableName("s", "a"), 70_000, "v7")

    behind.before = before
    found = verdicts(cluster.run(limits=run.Limits(catch_up=3.0)))
    assert {said for (_table, replica), said in found.items() if replica == "r1"} == {("lagging", "replica_late")}
    assert {said[0] for (_table, replica), said in found.items() if replica == "r2"} == {"pass"}


def test_max_differences_stops_a_table() -> None:
    cluster = same()
    cluster.held("r1", "a").rows.update({number * 10_000: "x" for number in range(1, 1000)})
    report = cluster.run(limits=run.Limits(differences=20, listed=5), include=("s.a",))
    (a,) = [each for each in report["tables"] if each["replica"] == "r1"]
    assert (a["verdict"], a["code"]) == ("different", "rows_differ")
    assert a["difference_count"] >= 20
    assert len(a["differences"]) == 5
    assert report["finished"]


def left(directory: Path) -> list[str]:
    """Return the state files left for the next run, except the lock file."""
    return [path.name for path in directory.iterdir() if path.suffix != ".lock"]


def test_time_limit_is_respected_and_remaining_work_reported(tmp_path: Path) -> None:
    for within in (0.05, 0.3, 0.45, 0.6, 0.75, 0.9):
        cluster = same()
        report = cluster.run(limits=run.Limits(within=within))
        assert report["verdict"] == "skipped", within
        assert not report["finished"]
        assert set(verdicts(report).values()) <= {("pass", ""), ("skipped", "not_finished")}
        assert len(report["tables"]) == 6
        assert cluster.now - 1000.0 < within + 0.3
    # With a state directory, each run makes progress, however short it is.
    cluster, runs = same(), 0
    while not (report := cluster.run(limits=run.Limits(within=0.36), state_directory=str(tmp_path)))["finished"]:
        runs += 1
        assert runs < 30
    assert runs > 2
    assert lasting(report) == lasting(same().run())
    assert left(tmp_path) == []


# --- nothing compared ------------------------------------------------------------------------------------------------
NOTHING: tuple[tuple[str, Callable[[], World], dict[str, Any]], ...] = (
    ("no tables", lambda: World({}), {}),
    ("all are left out", same, {"exclude": ("s",)}),
    ("a pattern that matches nothing", same, {"include": ("s", "leger.*")}),
    ("no replicas", lambda: world(replicas=0), {}),
    ("the primary alone", same, {"replicas": ("p",)}),
)


@pytest.mark.parametrize(("cluster", "asked"), [each[1:] for each in NOTHING], ids=[each[0] for each in NOTHING])
def test_run_with_nothing_to_compare_is_refused(cluster: Callable[[], World], asked: dict[str, Any]) -> None:
    for mode in ("whole", "snapshot"):
        with pytest.raises(HaError) as raised:
            cluster().run(**{"modes": (mode,), **asked})
        assert raised.value.code == "nothing_to_compare"
        assert raised.value.next_step


def test_run_without_modes_is_not_a_pass() -> None:
    assert same().run(modes=())["verdict"] == "skipped"


def test_run_with_everything_skipped_is_not_a_pass() -> None:
    cluster = World({"bag": TABLES["bag"]})
    report = cluster.run(limits=run.Limits(rows_without_key=0))
    assert report["verdict"] == "skipped"


REFUSED: tuple[tuple[str, Callable[[World], None], dict[str, Any]], ...] = (
    ("unknown_mode", lambda cluster: None, {"modes": ("wholly",)}),
    ("unknown_member", lambda cluster: None, {"primary": "p9"}),
    ("unknown_member", lambda cluster: None, {"replicas": ("r1", "r9")}),
    ("primary_silent", lambda cluster: setattr(cluster.primary, "down", True), {}),
    ("primary_unknown", lambda cluster: setattr(cluster.primary, "down", True), {"primary": ""}),
    ("assertions_empty", lambda cluster: None, {"modes": ("whole", "business")}),
    ("admin_login_needed", lambda cluster: None, {"modes": ("snapshot",), "admin": None}),
)


@pytest.mark.parametrize(("code", "spoil", "asked"), REFUSED, ids=[f"{each[0]} {each[2]}" for each in REFUSED])
def test_invalid_request_is_refused(code: str, spoil: Callable[[World], None], asked: dict[str, Any]) -> None:
    cluster = same()
    spoil(cluster)
    with pytest.raises(HaError) as raised:
        cluster.run(**asked)
    assert raised.value.code == code


# --- a fault at every statement --------------------------------------------------------------------------------------
def statements(make: Callable[[], World], **asked: Any) -> list[tuple[str, str]]:
    cluster = make()
    cluster.run(**asked)
    return list(cluster.trace)


def with_fault(make: Callable[[], World], number: int, fault: str, **asked: Any) -> tuple[World, dict[str, Any] | None]:
    cluster = make()
    cluster.faults[number] = fault
    try:
        return cluster, cluster.run(**asked)
    except HaError as error:
        assert error.next_step or error.code == "sql_error"
        return cluster, None


@pytest.mark.extended
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize(
    "modes",
    [("whole",), ("snapshot",), pytest.param(("whole", "snapshot"), marks=pytest.mark.long)],
    ids="+".join,
)
def test_differences_never_pass_under_any_fault(fault: str, modes: tuple[str, ...]) -> None:
    for number in range(1, len(statements(different, modes=modes)) + 1):
        _made, report = with_fault(different, number, fault, modes=modes)
        if report is not None:
            assert report["verdict"] != "pass", number
            assert "pass" not in {each["verdict"] for each in report["tables"]}, number


@pytest.mark.extended
@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("mode", ["whole", "snapshot"])
def test_fault_on_one_replica_does_not_affect_the_other(fault: str, mode: str) -> None:
    asked = {"modes": (mode,), "limits": run.Limits(threads_running=50)}
    for number, (server, sql) in enumerate(statements(same, **asked), 1):
        _made, report = with_fault(same, number, fault, **asked)
        if server == "p":
            continue
        assert report is not None, (number, sql)
        other = "r2" if server == "r1" else "r1"
        assert {each["verdict"] for each in report["tables"] if each["replica"] == other} == {"pass"}, (number, sql)
        assert len(verdicts(report)) == 6, (number, sql)


def test_lost_connection_affects_only_one_table() -> None:
    trace = statements(same)
    for number, (server, sql) in enumerate(trace, 1):
        if sql.startswith(("SET ", "SELECT @@SESSION", "SHOW GRANTS")) or "TABLE_TYPE = 'BASE TABLE'" in sql:
            continue  # not a table query
        _made, report = with_fault(same, number, "lost")
        assert report is not None, sql
        broken = {(each["table"], each["replica"]) for each in report["tables"] if each["verdict"] != "pass"}
        assert len({table for table, _replica in broken}) <= 1, (number, sql)
        if server != "p":
            assert {replica for _table, replica in broken} <= {server}, (number, sql)


@pytest.mark.parametrize("fault", FAULTS)
def test_snapshot_restores_appliers_and_locks_under_any_fault(fault: str) -> None:
    for number, (_server, sql) in enumerate(statements(same, modes=("snapshot",)), 1):
        cluster, _report = with_fault(same, number, fault, modes=("snapshot",))
        assert cluster.primary.locked_by is None, (number, sql)
        for name in ("r1", "r2"):
            node = cluster.nodes[name]
            assert node.down or (node.applier, node.until) == ("ON", None), (number, sql, name)


@pytest.mark.extended
def test_no_secret_is_in_a_report_or_in_an_error() -> None:
    for fault in FAULTS:
        for number in range(1, len(statements(different, modes=("whole", "snapshot"))) + 1, 5):
            cluster = different()
            cluster.faults[number] = fault
            said: list[str] = []
            with cluster.patched():
                try:
                    request = cluster.request(modes=("whole", "snapshot"), reveal=True)
                    report = run.run(request, log=said.append, clock=cluster.clock, sleep=cluster.sleep)
                except HaError as error:
                    report = error.as_result()
            for text in (json.dumps(report), repr(request), *said):
                assert LOGIN.password not in text
                assert ADMIN.password not in text


def test_report_contains_values_only_with_reveal() -> None:
    cluster = different()
    cluster.held("r1", "a").rows[20_000] = "value-canary"
    assert "value-canary" not in json.dumps(cluster.run())
    assert "value-canary" in json.dumps(cluster.run(reveal=True))


# --- interrupted runs ------------------------------------------------------------------------------------------------
def mixed() -> World:
    """Build a cluster with several kinds of finding."""
    cluster = World({**TABLES, "big": keyed(*range(1, 6))})
    cluster.held("r1", "bag").rows[2] = "z"
    cluster.held("r2", "big").rows[50_000] = "other"
    cluster.nodes["r2"].tables.pop(TableName("s", "z"))
    return cluster


@pytest.mark.extended
def test_run_killed_at_any_statement_resumes_with_same_result(tmp_path: Path) -> None:
    expected = lasting(mixed().run(reveal=True))
    total = len(statements(mixed, reveal=True))
    saved = 0
    for number in range(1, total + 1):
        cluster = mixed()
        directory = tmp_path / str(number)
        cluster.faults[number] = "killed"
        with pytest.raises(Killed):
            cluster.run(reveal=True, state_directory=str(directory))
        before = cluster.count
        report = cluster.run(reveal=True, state_directory=str(directory))
        assert lasting(report) == expected, number
        assert left(directory) == []
        saved += total - (cluster.count - before)
    assert saved > total * total / 4, "finished work was repeated"


def test_repeatedly_killed_run_has_same_result(tmp_path: Path) -> None:
    expected = lasting(mixed().run())
    cluster = mixed()
    for _time in range(60):
        cluster.faults = {cluster.count + 153: "killed"}
        try:
            report = cluster.run(state_directory=str(tmp_path))
            break
        except Killed:
            continue
    assert lasting(report) == expected


def cut(
    cluster: World, directory: Path, table: str = "big", key: str = "aggregate", times: int = 6, **asked: Any
) -> None:
    """Kill a run within a table, after some of its chunks."""
    seen = [0]

    def before(sql: str) -> None:
        seen[0] += sql == key
        if seen[0] > times:
            cluster.killed = True
            raise Killed

    cluster.nodes["r1"].before = before
    with pytest.raises(Killed):
        cluster.run(include=(f"s.{table}",), state_directory=str(directory), **asked)
    cluster.nodes["r1"].before = lambda sql: None
    assert json.loads(next(directory.glob("*.run.json")).read_text())["place"]["after"]


def big() -> World:
    return World({"big": keyed(*range(1, 9))})


def test_replica_absent_before_interruption_is_compared_from_start(tmp_path: Path) -> None:
    cluster = big()
    lost = cluster.nodes["r2"].tables.pop(TableName("s", "big"))
    cut(cluster, tmp_path)
    lost.rows[10_000] = "other"
    cluster.nodes["r2"].tables[TableName("s", "big")] = lost
    report = cluster.run(include=("s.big",), state_directory=str(tmp_path))
    assert report["resumed"]
    assert verdicts(report)[("big", "r2")] == ("different", "rows_differ")


def other_key(cluster: World) -> None:
    for node in cluster.nodes.values():
        node.tables[TableName("s", "big")].columns = OTHER_TYPE


def another_server(cluster: World) -> None:
    cluster.nodes["r1"].uuid = "00000077-0000-0000-0000-000000000000"
    cluster.held("r1", "big").rows[10_000] = "other"


@pytest.mark.parametrize("change", [other_key, another_server])
def test_changed_table_or_server_is_compared_from_start(change: Callable[[World], None], tmp_path: Path) -> None:
    cluster = big()
    cut(cluster, tmp_path)
    change(cluster)
    report = cluster.run(include=("s.big",), state_directory=str(tmp_path))
    assert lasting(report) == lasting(cluster.run(include=("s.big",)))
    assert report["counts"]["rows"] == 18
    first = [arguments for arguments in cluster.nodes["r2"].log if arguments == "aggregate"]
    assert len(first) > 2 * 9


def test_changed_limit_invalidates_checkpoint(tmp_path: Path) -> None:
    cluster = mixed()
    cluster.faults[len(statements(mixed)) // 2] = "killed"
    with pytest.raises(Killed):
        cluster.run(state_directory=str(tmp_path), limits=run.Limits(rows_without_key=0))
    cluster.faults = {}
    report = cluster.run(state_directory=str(tmp_path))
    assert "no_key" not in {code for _verdict, code in verdicts(report).values()}


def test_names_with_dots_are_not_confused() -> None:
    cluster = World({"a": keyed(1)})
    for name, node in cluster.nodes.items():
        node.tables = {TableName("a", "b.c"): keyed(1), TableName("a.b", "c"): keyed(1, 2)}
        if name != "p":
            node.tables[TableName("a.b", "c")].rows[20_000] = "other"
        node.done = 0
    cluster.committed.clear()
    report = cluster.run()
    said = {(each["schema"], each["table"], each["verdict"]) for each in report["tables"]}
    assert said == {("a", "b.c", "pass"), ("a.b", "c", "different")}
    assert report["counts"]["tables"] == 2


def test_table_altered_during_check_does_not_pass() -> None:
    cluster = big()

    def before(sql: str) -> None:
        if sql == "edges":
            for node in cluster.nodes.values():
                node.tables[TableName("s", "big")].columns = (*COLUMNS, {**COLUMNS[1], "name": "d"})

    cluster.primary.before = before
    assert set(verdicts(cluster.run()).values()) == {("unstable", "definition_changed")}


def test_table_dropped_during_check_has_nothing_to_compare() -> None:
    cluster = World(TABLES)

    def before(sql: str) -> None:
        if sql == "edges":
            for node in cluster.nodes.values():
                node.tables.pop(TableName("s", "a"), None)

    cluster.primary.before = before
    report = cluster.run()
    assert verdicts(report)[("a", "r1")] == ("pass", "dropped_meanwhile")
    assert report["verdict"] == "pass"


# --- snapshots -------------------------------------------------------------------------------------------------------
def test_snapshot_is_exact_under_concurrent_writes() -> None:
    """The primary's value changes with every statement, but not within the snapshot."""
    cluster = same()
    cluster.writer = lambda each: each.commit(TableName("s", "a"), 20_000, f"v{each.count}")
    report = cluster.run(modes=("snapshot",))
    assert report["verdict"] == "pass"
    cluster.held("r1", "z").rows[50_000] = "planted"
    found = verdicts(cluster.run(modes=("snapshot",)))
    assert {key for key, said in found.items() if said[0] != "pass"} == {("z", "r1")}


def test_applier_started_by_another_client_invalidates_snapshot() -> None:
    cluster = same()
    cluster.writer = lambda each: each.commit(TableName("s", "a"), 20_000, f"v{each.count}")

    def before(sql: str) -> None:
        if sql.startswith("START TRANSACTION"):
            cluster.nodes["r1"].applier, cluster.nodes["r1"].until = "ON", None

    cluster.nodes["r1"].before = before
    report = cluster.run(modes=("snapshot",), limits=run.Limits(catch_up=0.5))
    found = verdicts(report)
    assert {said for (_table, replica), said in found.items() if replica == "r1"} == {("error", "replica_moved")}
    assert {said for (_table, replica), said in found.items() if replica == "r2"} == {("pass", "")}
    assert not report["repair"]


def test_snapshot_releases_metadata_locks_before_waits_and_next_table(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise DDL would wait, and all other sessions would queue behind it."""
    read: list[int] = []
    real = Sim.answer

    def answer(self: Sim, sql: str, values: Any) -> Any:
        if "Threads_running" in sql or "information_schema" in sql or sql == "ROLLBACK":
            assert not self.holds, sql
        read.append(len(self.holds))
        return real(self, sql, values)

    monkeypatch.setattr(Sim, "answer", answer)
    report = same().run(modes=("snapshot",), limits=run.Limits(threads_running=50))
    assert report["verdict"] == "pass" and 1 in read


@pytest.mark.parametrize("where", ["p", "r1"])
def test_swapped_table_gets_no_row_verdict(where: str) -> None:
    """No statement fails, and the snapshot sees the other table immediately, on one server or both."""
    cluster = same()
    cluster.held("r1", "a").rows[20_000] = "of the other table"

    def before(sql: str) -> None:
        if sql.startswith("ROLLBACK TO"):
            cluster.nodes[where].exchanged = {"s/a"}

    cluster.nodes[where].before = before
    report = cluster.run(modes=("snapshot",))
    found = verdicts(report)
    assert found[("a", "r1")] == ("unstable", "definition_changed")
    assert {said for (table, _replica), said in found.items() if table != "a"} == {("pass", "")}
    assert not report["repair"]


def test_failure_to_read_innodb_tables_is_not_a_pass() -> None:
    cluster = same()
    compared = []

    def before(sql: str) -> None:
        if "INNODB_TABLES" in sql and compared:
            raise StatementFailed("sql_error", "no", errno=1, evidence={"member": "r1"})
        compared.extend([sql] if sql == "aggregate" else [])

    cluster.nodes["r1"].before = before
    found = verdicts(cluster.run(modes=("snapshot",)))
    assert {said[0] for (_table, replica), said in found.items() if replica == "r1"} == {"error"}
    assert {said for (_table, replica), said in found.items() if replica == "r2"} == {("pass", "")}


@pytest.mark.parametrize("where", ["p", "r1"])
def test_non_innodb_table_is_not_reported_as_different_in_snapshot(where: str) -> None:
    cluster = same()
    cluster.held(where, "a").engine = "MyISAM"
    cluster.held("r1", "a").rows[20_000] = "in flight"
    found = verdicts(cluster.run(modes=("snapshot",)))
    replicas = ("r1", "r2") if where == "p" else ("r1",)
    assert {key for key, said in found.items() if said == ("skipped", "no_snapshot")} == {
        ("a", name) for name in replicas
    }
    assert {said for (table, _replica), said in found.items() if table != "a"} == {("pass", "")}
    assert verdicts(cluster.run())[("a", "r1")] == ("different", "rows_differ")


@pytest.mark.parametrize("where", ["p", "r1"])
def test_table_altered_after_snapshot_start_is_not_compared(where: str) -> None:
    cluster = same()
    cluster.nodes[where].changed = {TableName("s", "bag"), TableName("s", "z")}
    found = verdicts(cluster.run(modes=("snapshot",)))
    replicas = ("r1", "r2") if where == "p" else ("r1",)
    changed = {(table, replica) for table in ("bag", "z") for replica in replicas}
    assert {key for key, said in found.items() if said == ("unstable", "definition_changed")} == changed
    assert {said for key, said in found.items() if key not in changed} == {("pass", "")}


# --- mutants: the tests above detect each removed part ---------------------------------------------------------------
def fails(test: Callable[..., None], *arguments: Any) -> None:
    with pytest.raises((AssertionError, HaError, StopIteration)):
        test(*arguments)


def test_mutant_ambiguous_result_names(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(run, "name_of", lambda *parts: ".".join(parts))
    fails(test_names_with_dots_are_not_confused)


def test_mutant_table_position_applies_to_all_replicas(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    real = table_check.TablePosition
    monkeypatch.setattr(table_check, "TablePosition", lambda *given: real(given[0], given[1], ["r1", "r2"], *given[3:]))
    fails(test_replica_absent_before_interruption_is_compared_from_start, tmp_path)


def test_mutant_fingerprint_omits_servers_and_limits(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(run, "fingerprint", lambda **asked: "always the same")
    fails(test_changed_limit_invalidates_checkpoint, tmp_path / "limit")
    fails(test_changed_table_or_server_is_compared_from_start, another_server, tmp_path / "server")


def test_mutant_checkpoint_omits_repair_plans(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    real = checkpoint.Checkpoint.save

    def save(self: Any, state: Any) -> None:
        real(self, dataclasses.replace(copy.deepcopy(state), repair=[]))

    monkeypatch.setattr(checkpoint.Checkpoint, "save", save)
    fails(test_run_killed_at_any_statement_resumes_with_same_result, tmp_path)


def test_mutant_connections_are_never_reopened(monkeypatch: pytest.MonkeyPatch) -> None:
    real = connections.Connections.session

    def once(self: Any, name: str, *settings: Any) -> Any:
        return self._ready[name] if name in self._ready else real(self, name, *settings)

    monkeypatch.setattr(connections.Connections, "session", once)
    fails(test_lost_connection_affects_only_one_table)


def test_mutant_no_preflight(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(run, "check_replica", lambda *given, **more: ())
    for case in BAD:
        if case.server:
            fails(test_fault_gets_its_verdict_and_stops_nothing_else, case, "whole")


def test_mutant_layouts_that_are_never_different(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(table_check, "layout_difference", lambda there, here: ("", ()))
    for case in BAD:
        if case.verdict == "schema_differs":
            fails(test_fault_gets_its_verdict_and_stops_nothing_else, case, "whole")


def test_mutant_views_are_tables(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        layout_reader, "_IS_TABLE", "SELECT 'BASE TABLE' FROM information_schema.STATISTICS, TABLE_NAME = %s"
    )
    (view,) = [case for case in BAD if "view" in case.name]
    fails(test_fault_gets_its_verdict_and_stops_nothing_else, view, "whole")


def test_mutant_a_skipped_table_is_a_pass(monkeypatch: pytest.MonkeyPatch) -> None:
    def worst(verdicts: list[str]) -> str:
        return max((each for each in verdicts if each != "skipped"), key=findings.BY_SEVERITY.index, default="pass")

    monkeypatch.setattr(summary, "worst", worst)
    fails(test_run_with_everything_skipped_is_not_a_pass)
    fails(test_run_without_modes_is_not_a_pass)


def test_mutant_unmatched_patterns_are_accepted(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(run, "unmatched_patterns", lambda *given: [])
    (spelt,) = [each for each in NOTHING if "pattern" in each[0]]
    with pytest.raises(pytest.fail.Exception):
        test_run_with_nothing_to_compare_is_refused(*spelt[1:])


def test_mutant_definitions_are_read_once(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(table_check.TableCheck, "_recheck_definition", lambda self, table, here, result: result)
    fails(test_table_altered_during_check_does_not_pass)
    fails(test_table_dropped_during_check_has_nothing_to_compare)


def test_mutant_no_check_for_replaced_tables(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(run.snapshot.Snapshots, "changed", lambda self: set())
    fails(test_swapped_table_gets_no_row_verdict, "p")


def test_mutant_snapshot_keeps_metadata_locks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(run.snapshot.Snapshots, "release_tables", lambda self: None)
    with pytest.MonkeyPatch.context() as other, pytest.raises(AssertionError):
        test_snapshot_releases_metadata_locks_before_waits_and_next_table(other)


def test_mutant_snapshot_is_not_consistent(monkeypatch: pytest.MonkeyPatch) -> None:
    from ansible_collections.lossless.mysql_ha.tests.unit.consistency import simulated_run

    real = simulated_run.Sim.answer

    def answer(self: Any, sql: str, values: Any) -> Any:
        return [] if sql.startswith("START TRANSACTION") else real(self, sql, values)

    monkeypatch.setattr(simulated_run.Sim, "answer", answer)
    fails(test_snapshot_is_exact_under_concurrent_writes)


@pytest.mark.parametrize("fault", FAULTS[:2])
def test_mutant_applier_restart_does_not_reconnect(fault: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """A lost idle connection is noticed only when it is used."""
    real = run.snapshot._restart_applier

    def once(replica_admin: Any, statement: float, *clocks: Any) -> None:
        monkeypatch.setattr(run.snapshot, "_RESTART_TIMEOUT", 0.0)
        real(replica_admin, statement, *clocks)

    monkeypatch.setattr(run.snapshot, "_restart_applier", once)
    fails(test_snapshot_restores_appliers_and_locks_under_any_fault, fault)


# --- assertions ------------------------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    ("side", "expected"),
    [
        ("0f3a", {"digest": "0f3a"}),
        ([{"column": "total", "value": "60.50"}], {"total": "60.50"}),
        ([{"column": "a", "value": "1"}, {"column": "a", "value": None}], {"a": "1", "a (2)": None}),
        (["id", "sum"], {"column 1": "id", "column 2": "sum"}),
    ],
)
def test_assertion_rows_are_reported_by_column(side: Any, expected: dict[str, Any]) -> None:
    evidence = {"kind": "value", "columns": ["a"], "primary": side}
    assert summary._rows_by_column(evidence) == {"kind": "value", "columns": ["a"], "primary": expected}


# --- packets ---------------------------------------------------------------------------------------------------------
def test_small_max_allowed_packet_never_passes() -> None:
    """A server returns two oversized values as empty strings, which would match."""
    cluster = same()
    cluster.nodes["r1"].packet = 1 << 20
    report = cluster.run()
    said = verdicts(report)
    assert {said[name, "r1"] for name in TABLES} == {("error", "packet_too_small")}
    assert {said[name, "r2"][0] for name in TABLES} == {"pass"}
    cluster.primary.packet, cluster.nodes["r1"].packet = 1 << 20, 64 << 20
    with pytest.raises(HaError) as caught:
        cluster.run()
    assert caught.value.code == "packet_too_small"


def test_mutant_no_max_allowed_packet_check(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(session_settings, "_check_server", lambda session, statement: False)
    with pytest.raises((AssertionError, pytest.fail.Exception)):
        test_small_max_allowed_packet_never_passes()


def test_table_renamed_before_its_turn_is_compared_under_new_name() -> None:
    cluster = World({"a": keyed(1, 2), "m": keyed(1, 2), "z": keyed(1, 2)})
    cluster.held("r1", "m").rows[20_000] = "other"
    renamed = []

    def rename(sql: str) -> None:
        if sql == "aggregate" and not renamed:
            renamed.append(sql)
            for node in cluster.nodes.values():
                node.tables[TableName("s", "m_2025")] = node.tables.pop(TableName("s", "m"))

    cluster.primary.before = rename
    found = verdicts(cluster.run())
    assert found["m", "r1"] == ("pass", "dropped_meanwhile")
    assert found["m_2025", "r1"][0] == "different" and found["m_2025", "r2"][0] == "pass"


def test_newly_created_table_is_left_to_next_run() -> None:
    cluster = World({"a": keyed(1, 2)})

    def create(sql: str) -> None:
        if sql == "aggregate":
            for node in cluster.nodes.values():
                node.tables.setdefault(TableName("s", "b"), keyed(1))

    cluster.primary.before = create
    assert {table for table, _replica in verdicts(cluster.run())} == {"a"}


@pytest.mark.parametrize("policy", [Policy(first=0.0), Policy(first=1.0), Policy(look_back=30.0)])
@pytest.mark.parametrize("mode", ["recent_time", "recent_binlog"])
def test_too_short_window_is_refused(mode: str, policy: Policy) -> None:
    with pytest.raises(HaError) as raised:
        World({"a": keyed(1)}).run(modes=(mode,), recent=RecentOptions(policy=policy))
    assert raised.value.code == "window_too_short"


@pytest.mark.parametrize(("written", "modes", "passes"), [
    ("ROW", ("whole",), True), ("row", ("whole",), True), ("MIXED", ("whole",), False),
    ("STATEMENT", ("whole", "snapshot"), False), ("MIXED", ("snapshot",), True),
])  # fmt: skip
def test_statement_binlog_format_fails_live_modes(written: str, modes: tuple[str, ...], passes: bool) -> None:
    cluster = World({"a": keyed(1)})
    cluster.settings = {"binlog_format": written}
    report = cluster.run(modes=modes)
    assert (report["verdict"] == "pass") == passes
    assert {each["code"] for each in report["servers"]} == (set() if passes else {"not_row_format"})


def test_replicating_ddl_is_not_a_schema_difference_in_snapshot() -> None:
    """information_schema shows current definitions, and INSTANT DDL keeps the table ID."""
    cluster = World({"a": keyed(1, 2)}, replicas=1)
    more = (*COLUMNS, {**COLUMNS[1], "name": "d"})
    changed: list[str] = []

    def alter(sql: str) -> None:
        if "information_schema.COLUMNS" in sql and not changed:
            changed.append(sql)
            cluster.held("p", "a").columns = more

    def arrives(sql: str) -> None:
        if changed and "WAIT_FOR_EXECUTED_GTID_SET" in sql:
            cluster.held("r1", "a").columns = more

    cluster.primary.before, cluster.nodes["r1"].before = alter, arrives
    found = verdicts(cluster.run(modes=("snapshot",)))
    assert found["a", "r1"] == ("unstable", "definition_changed")


def test_rebuilt_replica_is_compared_again_on_resume(tmp_path: Path) -> None:
    """Its results are kept after a mere interruption, but after a restart it may hold different data."""
    cluster = World({"a": keyed(1, 2), "big": keyed(*range(1, 6))})
    cluster.held("r1", "a").rows[20_000] = "other"

    def cut_off(sql: str) -> None:
        if sql == "aggregate" and len(cluster.primary.log) > 60:
            cluster.killed = True
            raise Killed

    cluster.primary.before = cut_off
    with pytest.raises(Killed):
        cluster.run(state_directory=str(tmp_path))
    cluster.primary.before = lambda sql: None
    cluster.held("r1", "a").rows[20_000] = cluster.held("p", "a").rows[20_000]
    kept = next(tmp_path.glob("*.run.json")).read_text()
    assert verdicts(cluster.run(state_directory=str(tmp_path)))["a", "r1"][0] == "different", "from the previous run"
    (tmp_path / "simulated.run.json").write_text(kept)
    cluster.nodes["r1"].started = 500.0
    assert set(verdicts(cluster.run(state_directory=str(tmp_path))).values()) == {("pass", "")}


def test_mutant_a_rebuilt_replica_keeps_its_results(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(run, "drop_restarted", lambda state, *_given: state)
    with pytest.raises(AssertionError):
        test_rebuilt_replica_is_compared_again_on_resume(tmp_path)
