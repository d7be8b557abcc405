"""The cases as data: planted differences, concurrent load, check modes, and expected results.

To cover another mode, add it to ``modes`` of a case and of each difference that it must find (``plants.Plant``).
"""

from __future__ import annotations

import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.findings import (
    BUSINESS,
    DIFFERENT,
    EXTRA,
    LAGGING,
    PASS,
    RECENT_BINLOG,
    RECENT_TIME,
    SCHEMA_DIFFERS,
    SKIPPED,
    SNAPSHOT,
    UNSTABLE,
    WHOLE,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent.prepare import RecentOptions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.recent.window import Policy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.run import Limits

from drills.core.checks import Check
from drills.reconcile import judge, plants
from drills.reconcile.plants import Plant
from drills.reconcile.stage import Stage
from drills.reconcile.tables import ACCOUNT, ALWAYS_CHANGING, HOT, SCHEMA, TABLES
from drills.reconcile.writers import CLIENTS, HAMMERS, HOT_PAUSE, PACED, STORM, Client, Writers, writing

ROUNDS = 20
LOCK = 2.0
MARGIN = 1.0
"""Seconds that a write may take beyond the lock time, because a commit also waits for a replica's acknowledgement."""
_LOCKS = 5
_HOT_COMPARISONS = 200
_SHORT_TIMEOUT = 0.25
_LONG_TIMEOUT = 3.0
"""Catch-up timeouts, as multiples of the replication delay."""
_WITHOUT_LOCK = 200
"""Updates of a hot row before the check starts, as a latency baseline."""
_IN_FLIGHT = 30
"""How often the paced rows must be caught in flight."""
_PACED_COMPARISONS = 2000
_LARGE = 20_000
"""Additional rows in the hot table: reading them takes longer than the interval between two updates."""
_TEN_MINUTES = 600.0
_ALL = tuple(table.name for table in TABLES)
_DATED = tuple(table.name for table in TABLES if table.dated)
_SMALL_POLICY = Policy(settle=1.0, skew=1.0)
_LONG_AGO = 8.0
"""Seconds for which a transaction is open before a run: longer than ``settle`` and ``skew``."""
_AT_REST_OR_SLOW = tuple(f"{SCHEMA}.{name}" for name in _ALL if name not in ALWAYS_CHANGING)
_NEVER_AT_REST = tuple(f"{SCHEMA}.{name}" for name in sorted(ALWAYS_CHANGING))


@dataclass(frozen=True)
class Options:
    """Options. ``delay`` (seconds) and ``minutes`` apply to the case ``delayed``, ``rounds`` to ``clean``."""

    delay: int = 30
    minutes: float = 60.0
    rounds: int = ROUNDS


@dataclass
class Round:
    """The results of a case so far."""

    checks: list[Check] = field(default_factory=list)
    reports: list[dict[str, Any]] = field(default_factory=list)
    turns: dict[str, int] = field(default_factory=dict)
    planted: Sequence[Plant] = ()
    facts: dict[str, Any] = field(default_factory=dict)


Go = Callable[[Stage, "Case", Options, Round], None]


@dataclass(frozen=True)
class Case:
    """A case. ``planted``: differences on the replica. ``asserted``: each assertion's expected verdict there.

    ``more``: clients in addition to the ``usual`` ones. ``before``: statements on the primary before the load starts.
    """

    description: str
    go: Go
    planted: Sequence[Plant] = ()
    modes: tuple[str, ...] = (WHOLE,)
    assertions: Sequence[Mapping[str, Any]] = ()
    asserted: Mapping[str, str] = field(default_factory=dict)
    more: Mapping[str, Client] = field(default_factory=dict)
    usual: Mapping[str, Client] = field(default_factory=lambda: CLIENTS)
    before: Sequence[str] = ()

    @property
    def clients(self) -> Mapping[str, Client]:
        """Return all writing clients by name."""
        return {**self.usual, **self.more}


def go(stage: Stage, name: str, options: Options) -> dict[str, Any]:
    """Run one case on its own tables.

    :returns: ``checks`` and ``facts``.
    """
    case = CASES[name]
    round_ = Round(planted=case.planted)
    try:
        stage.prepare([*case.before, *(statement for plant in case.planted for statement in plant.before)])
        case.go(stage, case, options, round_)
        stage.caught_up()
        round_.checks.append(judge.restored(stage.truth()))
    finally:
        stage.clean()
    return {"checks": round_.checks, "facts": _facts(stage, round_)}


# --- load and planted differences ------------------------------------------------------------------------------------
@contextmanager
def _under_load(stage: Stage, case: Case, round_: Round, *, long: float = 20.0) -> Iterator[Writers]:
    """Run all clients, and check afterwards that each of them wrote."""
    with writing(stage.socket(stage.primary), case.clients, long=long) as writers:
        writers.until(case.clients)
        writers.mark()
        yield writers
        round_.turns = {name: stats.turns for name, stats in writers.mark().items()}
    round_.checks.append(judge.wrote(round_.turns, writers.errors, case.clients))


@contextmanager
def _planted(stage: Stage, planted: Sequence[Plant]) -> Iterator[None]:
    """Plant the differences on the replica for the duration of the block."""
    done: list[Plant] = []
    try:
        for plant in planted:
            stage.change_replica(plant.do)
            done.append(plant)
        yield
    finally:
        for plant in reversed(done):
            stage.change_replica(plant.undo)


def _compared(stage: Stage, round_: Round, modes: Sequence[str] = (WHOLE,), **more: Any) -> dict[str, Any]:
    report = stage.compare(modes, **more)
    round_.reports.append(report)
    return report


def _unstable_allowed(report: Mapping[str, Any]) -> dict[tuple[str, str], Sequence[str]]:
    """Return the verdicts allowed for tables that change constantly."""
    return {(name, replica): (PASS, UNSTABLE) for name in ALWAYS_CHANGING for replica in report["replicas"]}


def _allowed(report: Mapping[str, Any], mode: str) -> dict[tuple[str, str], Sequence[str]]:
    """Return the verdicts allowed instead of a pass where nothing was planted."""
    if mode == SNAPSHOT:
        return {}  # a snapshot is never unstable
    if mode != RECENT_TIME:
        return _unstable_allowed(report)
    return {(name, replica): (SKIPPED,) for name in set(_ALL) - set(_DATED) for replica in report["replicas"]}


# --- the cases -------------------------------------------------------------------------------------------------------
def _differences(stage: Stage, case: Case, _options: Options, round_: Round) -> None:
    with _under_load(stage, case, round_), _planted(stage, case.planted):
        index = stage.binlog_index if RECENT_BINLOG in case.modes else ""
        recent = RecentOptions(binlog_index=index, binlog_within=0.0)  # the last file
        report = _compared(stage, round_, case.modes, assertions=case.assertions, recent=recent)
    round_.checks += _judged(stage, case, report)


def _judged(stage: Stage, case: Case, report: Mapping[str, Any]) -> list[Check]:
    checks = []
    for mode in case.modes:
        if mode == BUSINESS:
            checks.append(judge.assertions(report, stage.replica, case.asserted))
            continue
        wrong = {plant.table for plant in case.planted if mode in plant.modes}
        allowed = {**_allowed(report, mode), **{(table, stage.replica): (DIFFERENT,) for table in wrong}}
        checks += [
            judge.found(report, mode, stage.replica, case.planted),
            judge.nothing_else(report, mode, stage.replica, case.planted),
            judge.verdicts(report, mode, _ALL, allowed),
        ]
    return [*checks, judge.servers(report, ()), judge.verdict(report, DIFFERENT)]


def _long_transaction(stage: Stage, case: Case, _options: Options, round_: Round) -> None:
    """Keep a transaction open during a check of recent rows, commit it, and then lose its changes on a replica."""
    with (
        tempfile.TemporaryDirectory() as directory,
        _under_load(stage, case, round_),
    ):
        how: dict[str, Any] = {
            "include": [f"{SCHEMA}.{name}" for name in _DATED],
            "recent": RecentOptions(policy=_SMALL_POLICY),
            "state_directory": directory,
        }
        with stage.open_transaction(plants.OPEN):
            time.sleep(_LONG_AGO)
            before = _compared(stage, round_, case.modes, **how)
        stage.caught_up()
        with _planted(stage, case.planted):
            report = _compared(stage, round_, case.modes, **how)
    allowed = {(ACCOUNT.name, stage.replica): (DIFFERENT,)}
    round_.checks += [
        judge.verdicts(before, RECENT_TIME, _DATED, {}),
        judge.found(report, RECENT_TIME, stage.replica, case.planted),
        judge.nothing_else(report, RECENT_TIME, stage.replica, case.planted),
        judge.verdicts(report, RECENT_TIME, _DATED, allowed),
        judge.verdict(report, DIFFERENT),
    ]


def _delayed(stage: Stage, case: Case, options: Options, round_: Round) -> None:
    """Alternate checks with a short timeout, with a long one, and of constantly changing tables, until time is up."""
    turns: Sequence[tuple[float, Sequence[str], list[dict[str, Any]]]] = (
        (options.delay * _SHORT_TIMEOUT, (SCHEMA,), []),
        (options.delay * _LONG_TIMEOUT + 5.0, _AT_REST_OR_SLOW, []),
        (options.delay * _LONG_TIMEOUT + 5.0, _NEVER_AT_REST, []),
    )
    long = min(_TEN_MINUTES, max(20.0, options.minutes * 60 / 3))
    with _under_load(stage, case, round_, long=long), stage.delayed(options.delay):
        ends = time.monotonic() + options.minutes * 60
        while True:
            for catch_up, include, reports in turns:
                limits = Limits(catch_up=catch_up, lock=LOCK)
                reports.append(_compared(stage, round_, case.modes, include=include, limits=limits))
            if time.monotonic() > ends:
                break
    hasty, waiting, _never = (reports for _catch_up, _include, reports in turns)
    round_.checks += [judge.steady(round_.reports), judge.impatient(hasty, stage.replica), judge.patient(waiting)]
    round_.facts["delay"] = options.delay


def _applier_stopped(stage: Stage, case: Case, _options: Options, round_: Round) -> None:
    with _under_load(stage, case, round_) as writers, stage.applier_stopped():
        # If nothing can be compared, the check ends before the slowest client has written.
        writers.until(case.clients)
        report = _compared(stage, round_, case.modes)
    allowed = {**_unstable_allowed(report), **{(table, stage.replica): (LAGGING,) for table in _ALL}}
    round_.checks += [
        judge.servers(report, [(stage.replica, LAGGING, "replica_stands_still")]),
        judge.nothing_else(report, WHOLE, stage.replica, ()),
        judge.verdicts(report, WHOLE, _ALL, allowed),
        judge.verdict(report, LAGGING, UNSTABLE),
    ]


_OWN = 2_000_000
_ERRANT = Plant(
    "an errant transaction",
    ACCOUNT.name,
    EXTRA,
    (f"INSERT INTO {ACCOUNT.full_name} VALUES ({_OWN}, 'errant', 1, NULL, NOW(6))",),
    (),
    {"id": str(_OWN)},
)


def _errant(stage: Stage, case: Case, _options: Options, round_: Round) -> None:
    """Plant an errant transaction. A GTID cannot be removed, so the server is cloned afterwards, as by ``rejoin``."""
    with _under_load(stage, case, round_):
        stage.change_replica(_ERRANT.do, logged=True)
        report = _compared(stage, round_, case.modes)
    allowed = {**_unstable_allowed(report), (ACCOUNT.name, stage.replica): (DIFFERENT,)}
    round_.checks += [
        judge.servers(report, [(stage.replica, DIFFERENT, "errant_transactions")]),
        judge.found(report, WHOLE, stage.replica, case.planted),
        judge.nothing_else(report, WHOLE, stage.replica, case.planted),
        judge.verdicts(report, WHOLE, _ALL, allowed),
        judge.verdict(report, DIFFERENT),
    ]
    stage.clone()


def _hot(stage: Stage, case: Case, _options: Options, round_: Round) -> None:
    """Check one row that is updated up to 100 times a second and some that are updated as fast as possible.

    A check usually fits between two updates after a few retries. With only one recheck round, rows that keep changing
    are soon compared under a lock, which their clients wait for.
    """
    limits = Limits(lock=LOCK)
    with _under_load(stage, case, round_) as writers:
        writers.until(("hot", *HAMMERS), turns=_WITHOUT_LOCK)
        before = writers.mark()
        first = _compared(stage, round_, case.modes, limits=limits)
        while len(stage.locks) < _LOCKS and len(round_.reports) < _HOT_COMPARISONS:
            _compared(stage, round_, case.modes, limits=limits, include=(HOT.full_name,), rounds=1)
        seconds = time.monotonic() - writers.began
        during = {name: writers.stats[name] for name in ("hot", *HAMMERS)}
    longest = max(stats.longest for stats in during.values())
    round_.checks += [judge.steady(round_.reports), judge.servers(first, ())]
    allowed = {key: verdicts for key, verdicts in _unstable_allowed(first).items() if key[0] != HOT.name}
    round_.checks.append(judge.verdicts(first, WHOLE, _ALL, allowed))
    round_.checks += [judge.verdicts(report, WHOLE, (HOT.name,), {}) for report in round_.reports[1:]]
    round_.checks += [
        judge.locked(stage.locks),
        judge.waited(
            longest, LOCK, MARGIN, sum(stats.turns for stats in during.values()), during["hot"].turns / seconds
        ),
    ]
    round_.facts["hot"] = {
        "updates_a_second": {name: round(stats.turns / seconds, 1) for name, stats in during.items()},
        "longest_ms": {name: round(stats.longest * 1000) for name, stats in during.items()},
        "longest_ms_before": {name: round(before[name].longest * 1000) for name in during if name in before},
        "locks": len(stage.locks),
        "longest_lock_ms": round(max(stage.locks, default=0.0) * 1000),
    }


def _paced(stage: Stage, case: Case, _options: Options, round_: Round) -> None:
    """Check paced rows until they were in flight often enough to be mistaken for a difference.

    Only these rows are written: under the full load a commit takes longer than their update interval.
    """
    again = 0
    with _under_load(stage, case, round_) as writers:
        while again < _IN_FLIGHT and len(round_.reports) < _PACED_COMPARISONS:
            report = _compared(stage, round_, case.modes, limits=Limits(lock=LOCK), include=(HOT.full_name,))
            again += report["counts"]["rechecked"]
        seconds = time.monotonic() - writers.began
        a_second = {name: round(stats.turns / seconds, 1) for name, stats in writers.stats.items()}
    round_.checks += [
        judge.steady(round_.reports),
        judge.paced(min(a_second.values()), 1 / HOT_PAUSE),
        judge.in_flight(again, _IN_FLIGHT),
    ]
    for report in round_.reports:
        round_.checks += [judge.verdicts(report, WHOLE, (HOT.name,), {}), judge.servers(report, ())]
    round_.facts["hot"] = {"updates_a_second": a_second, "locks": len(stage.locks)}


def _schema(stage: Stage, case: Case, _options: Options, round_: Round) -> None:
    done = []
    with _under_load(stage, case, round_):
        try:
            for shape in plants.SHAPED:
                stage.change_replica(shape.do)
                done.append(shape)
            report = _compared(stage, round_, case.modes)
        finally:
            for shape in reversed(done):
                stage.change_replica(shape.undo)
    tables = {shape.table for shape in plants.SHAPED}
    allowed = {**_unstable_allowed(report), **{(table, stage.replica): (SCHEMA_DIFFERS,) for table in tables}}
    seen = {each["table"] for each in report["tables"] if each["verdict"] == SCHEMA_DIFFERS}
    round_.facts |= {"planted": len(tables), "found": len(tables & seen)}
    round_.checks += [
        judge.schema(report, WHOLE, stage.replica, plants.SHAPED),
        judge.nothing_else(report, WHOLE, stage.replica, (), schemas=tables),
        judge.verdicts(report, WHOLE, _ALL, allowed),
        judge.servers(report, ()),
        judge.verdict(report, SCHEMA_DIFFERS),
    ]


def _clean(stage: Stage, case: Case, options: Options, round_: Round) -> None:
    with _under_load(stage, case, round_):
        for _number in range(options.rounds):
            _compared(stage, round_, case.modes)
    round_.checks.append(judge.steady(round_.reports))
    for report in round_.reports:
        round_.checks += [
            judge.verdicts(report, WHOLE, _ALL, _unstable_allowed(report)),
            judge.nothing_else(report, WHOLE, stage.replica, ()),
            judge.servers(report, ()),
        ]


_RESTING = f"FROM {ACCOUNT.full_name} WHERE id % 10 = 0"
CASES: Mapping[str, Case] = {
    "planted": Case(
        "UPDATE, DELETE and INSERT on a replica: integer key, string key, partitions, every type, no "
        "key; and business assertions",
        _differences,
        plants.PLANTED,
        modes=(WHOLE, BUSINESS),
        assertions=(
            {"name": "sums of accounts at rest", "sql": f"SELECT COUNT(*), SUM(balance) {_RESTING}", "expect": "equal"},
            {
                "name": "no negative balance",
                "sql": f"SELECT id FROM {ACCOUNT.full_name} WHERE balance < 0",
                "expect": "zero_rows",
            },
        ),
        asserted={"sums of accounts at rest": DIFFERENT, "no negative balance": PASS},
    ),
    "collisions": Case(
        "pairs of rows that collide in a checksum based on a separator, text conversion or collation",
        _differences,
        plants.COLLISIONS,
    ),
    "twins": Case(
        "duplicate rows in a table without a key, which cancel out in an XOR",
        _differences,
        plants.TWINS,
    ),
    "snapshot": Case(
        "the same differences at one exact transaction while the primary keeps writing: hot rows pass too",
        _differences,
        plants.PLANTED,
        modes=(SNAPSHOT,),
    ),
    "recent": Case(
        "rows dated a minute ago are changed, lost and added on a replica; also with the mode recent_time",
        _differences,
        plants.RECENT,
        modes=(RECENT_TIME, WHOLE),
    ),
    "long_transaction": Case(
        "a transaction is open during a recent_time run, and its changes, dated before that run, are lost afterwards",
        _long_transaction,
        plants.LOST_LATER,
        modes=(RECENT_TIME,),
    ),
    "touched": Case(
        "a DELETE, an UPDATE and an INSERT were lost on a replica; also with the mode recent_binlog",
        _differences,
        plants.TOUCHED,
        modes=(RECENT_BINLOG, WHOLE),
    ),
    "delayed": Case("a delayed replica under heavy write load: no false difference", _delayed, more=STORM),
    "applier_stopped": Case("a replica receives and does not apply: it lags, the other one passes", _applier_stopped),
    "errant": Case(
        "a replica has an errant transaction: reported for the server and the row; cloned afterwards",
        _errant,
        (_ERRANT,),
    ),
    "hot": Case(
        "rows that are updated continuously, in addition to the usual load: they pass under a short lock",
        _hot,
        more=HAMMERS,
    ),
    "paced": Case(
        "rows that are updated 100 times a second, and nothing else: they pass, also when they were in flight",
        _paced,
        usual=PACED,
        before=(HOT.grow(_LARGE),),
    ),
    "schema": Case(
        "a column, type, collation, key or table differs on a replica: reported with a code; other tables are checked",
        _schema,
    ),
    "clean": Case("nothing is planted, under heavy write load: repeated checks report nothing", _clean, more=STORM),
}


# --- for the report --------------------------------------------------------------------------------------------------
def _facts(stage: Stage, round_: Round) -> dict[str, Any]:
    reports = round_.reports
    seen = {each for report in reports for mode in report["modes"] for _where, each in judge.found_in(report, mode)}
    counts: dict[str, int] = {}
    for report in reports:
        for verdict, number in report["counts"]["by_verdict"].items():
            counts[verdict] = counts.get(verdict, 0) + number
    return {
        "primary": stage.primary,
        "replica": stage.replica,
        "others": stage.others,
        "comparisons": len(reports),
        "compared_in": round(sum(report["seconds"] for report in reports), 1),
        "rows": sum(report["counts"]["rows"] for report in reports),
        "rechecked": sum(report["counts"]["rechecked"] for report in reports),
        "verdicts": counts,
        "writes": sum(round_.turns.values()),
        "planted": len(round_.planted),
        "found": sum(plant.identity in seen for plant in round_.planted),
        "plants": [
            {"name": plant.name, "identity": judge.text(plant.identity), "found": plant.identity in seen}
            for plant in round_.planted
        ],
        "notable": [
            {key: each[key] for key in ("table", "replica", "mode", "verdict", "code", "why")}
            for each in (reports[-1]["tables"] if reports else ())
            if each["verdict"] != PASS
        ],
        **round_.facts,
    }
