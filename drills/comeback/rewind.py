"""``rewind``: the pre-start check undoes any waiting commits automatically, even if the rewind itself is killed."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.rewind import POINTS

from drills.comeback import clients, judge, workload
from drills.comeback.clients import Statements
from drills.comeback.stage import DECIDED_WITHIN, Stage, Waiting
from drills.core.checks import Check
from harness.cluster import Cluster

NAME = "rewind"
DESCRIPTION = (
    "The primary dies (kill -9) with unacknowledged commits, another server is promoted, and the old one "
    "is started: its pre-start check rewinds it, it replicates, and it is verified. No operator is "
    "involved"
)
COMMITS = 5000
PROVEN = "proven"
VERIFIED, TO_BE_CLONED = "verified", "to_be_cloned"
_VERIFY = "verify:before"
_KILLED = 137
_NOT_COMPARED = "is not compared"
_A_FEW = 20

GATE_ABSENT, ROW_CHANGED = "gate_absent", "row_changed"
MUTANTS = (GATE_ABSENT, ROW_CHANGED)
"""Start the server without its pre-start check; change a row on the rejoined server without logging it."""


@dataclass(frozen=True)
class Case:
    """A case of the drill.

    :param work: the commits that wait.
    :param dies: the fault point at which the first rewind attempt is killed.
    :param comparable: if False, the server is not a semi-sync replica until the playbook has cloned it.
    """

    description: str
    work: Callable[[int], Sequence[Statements]]
    dies: str = ""
    comparable: bool = True


def _few(_commits: int) -> list[Statements]:
    return [*workload.inserts(_A_FEW), *workload.changes(), *workload.definitions()]


CASES: Mapping[str, Case] = {
    "one": Case("one commit waits", lambda _commits: workload.inserts(1)),
    "hundred": Case("100 commits wait, each on its own connection", lambda _commits: workload.inserts(100)),
    "definitions": Case(
        "DDL waits: CREATE, CREATE ... SELECT, ALTER (instant and rebuild), DROP of tables with rows; UPDATE, DELETE",
        lambda _commits: [*workload.definitions(), *workload.changes()],
    ),
    "not_comparable": Case(
        "TRUNCATE and CREATE TRIGGER wait: undone but not verifiable, so the server does not count until it is cloned",
        lambda _commits: [*workload.not_comparable(), *workload.inserts(1)],
        comparable=False,
    ),
    "large": Case("a transaction of 50 MiB waits", lambda _commits: workload.large()),
    **{
        "died_" + point.replace(":", "_"): Case(
            f"the rewind is killed at {point}, with rows and DDL waiting", _few, point
        )
        for point in (*POINTS, _VERIFY)
    },
    "thousands": Case("thousands of commits wait, each on its own connection", workload.inserts),
}


def go(cluster: Cluster, name: str, *, commits: int, mutant: str) -> dict[str, Any]:
    """Run one round.

    :returns: {checks, facts}; the facts are for the report.
    """
    case = CASES[name]
    stage = Stage(cluster)
    try:
        return _round(stage, case, case.work(commits), mutant)
    finally:
        stage.clean()


def waiting(stage: Stage, wanted: Sequence[Statements]) -> Waiting:
    """Make these commits wait for an acknowledgement, then kill the primary."""
    with stage.clients(wanted) as connections:
        stage.cut()
        connections.send()
        number, largest = stage.until_all_wait(len(wanted))
        stage.kill()
        succeeded, errors = connections.answers(5.0)
    # A connection that ends without a response has an unknown outcome, which is correct here.
    return Waiting(len(wanted), number, largest, succeeded, tuple(errors))


def _round(stage: Stage, case: Case, wanted: Sequence[Statements], mutant: str) -> dict[str, Any]:
    before = stage.prepare()
    seen = waiting(stage, wanted)
    report = stage.fail_over()
    stage.heal()
    checks = [
        judge.waited(seen.asked, seen.number, seen.succeeded, seen.errors),
        judge.promoted(report["zero_loss"], PROVEN, stage.new),
    ]
    if case.dies and case.dies != _VERIFY:
        status = stage.kill_pre_start_check_at(case.dies)
        checks.append(judge.died(case.dies, f"exit status {status}", status == _KILLED))
    if not case.comparable:
        return _not_comparable(stage, seen, before, checks)
    row = _start_and_rejoin(stage, case, mutant, checks)
    why = stage.until_lossless() if row.get("state") == VERIFIED else f"it is {row.get('state') or 'undecided'}"
    if mutant == ROW_CHANGED:
        change_a_row(stage)
    checks += [
        judge.way(row, VERIFIED),
        judge.archived(row.get("gtids", ""), stage.manifest(row.get("archive", "")), seen.asked),
        judge.kept(stage.kept(), ".cut"),
        judge.registered(why),
        *compared(stage, before),
    ]
    return {"checks": checks, "facts": facts(stage, seen, row)}


def _not_comparable(stage: Stage, seen: Waiting, before: Any, checks: list[Check]) -> dict[str, Any]:
    """Check that the server reports why it cannot be verified and stays unregistered, although its rows are equal."""
    stage.start()
    stage.until(
        lambda: _NOT_COMPARED in stage.row().get("detail", ""), DECIDED_WITHIN, "the rejoin table reports the reason"
    )
    row = stage.row()
    checks += [
        judge.way(row, TO_BE_CLONED),
        judge.archived(row.get("gtids", ""), stage.manifest(row.get("archive", "")), seen.asked),
        judge.kept(stage.kept(), ".cut"),
        judge.not_counted(stage.acknowledges()),
        *compared(stage, before),
    ]
    known = facts(stage, seen, row)
    status, output, _result = stage.rejoin()
    again = compared(stage, before)
    checks += [
        judge.playbook_succeeded(status, output),
        judge.registered(stage.until_lossless()),
        judge.way(stage.row(), VERIFIED, cloned=True),
        *again,
    ]
    # The clone supersedes the rewind, at every later start too.
    stage.restart()
    checks += [judge.registered(stage.until_lossless()), judge.way(stage.row(), VERIFIED, cloned=True)]
    return {"checks": checks, "facts": known}


def _start_and_rejoin(stage: Stage, case: Case, mutant: str, checks: list[Check]) -> dict[str, str]:
    if mutant == GATE_ABSENT:
        with stage.without_pre_start_check():
            stage.start()
        stage.hosts.run(stage.old.name, "systemctl", "restart", "--no-block", "lossless-mysql-ha-rejoin")
        return stage.until_decided()
    if case.dies == _VERIFY:
        with stage.kill_rejoin_service_at(_VERIFY):
            stage.start()
            stage.until(lambda: stage.rejoin_service_restarts() > 0, 120.0, f"killed at {_VERIFY}")
            state = stage.row().get("state", "")
            checks.append(judge.died(_VERIFY, f"the rejoin table says {state or 'nothing'}", state == "pending"))
            # Kill mysqld too, as if the host had lost power.
            stage.kill()
    stage.start()
    return stage.until_decided()


def change_a_row(stage: Stage) -> None:
    """Change a row on the rejoined server without writing to the binlog."""
    with clients.cursor(stage.socket(stage.old.name)) as cursor:
        cursor.execute("SET GLOBAL super_read_only = OFF")
        cursor.execute("SET SESSION sql_log_bin = 0")
        cursor.execute(f"UPDATE {workload.SCHEMA}.kept SET value = 'mutant' WHERE id = 100")
        cursor.execute("SET GLOBAL super_read_only = ON")


def compared(stage: Stage, before: Any) -> list[Check]:
    """Compare all servers with each other, and the primary with its earlier contents."""
    found = stage.all_contents()
    primary = found[stage.new][0]
    sets = {name: (seen.before, seen.server, seen.after) for name, (_contents, seen) in found.items() if seen}
    return [
        judge.undone(before, primary),
        judge.gtids(sets),
        judge.equal(stage.new, {name: contents for name, (contents, _seen) in found.items()}),
    ]


def facts(stage: Stage, seen: Waiting, row: Mapping[str, str]) -> dict[str, Any]:
    """Return the facts for the report. ``back_in``: seconds from starting mysqld to the recorded rejoin result."""
    decided = float(row["at"]) if row.get("at") else None
    return {
        "asked": seen.asked,
        "waited": seen.number,
        "largest": seen.largest,
        "old": stage.old.name,
        "new": stage.new,
        "surplus": row.get("gtids", ""),
        "archive": row.get("archive", ""),
        "state": row.get("state", ""),
        "detail": row.get("detail", ""),
        "back_in": round(decided - stage.started, 2) if decided else None,
        "journal": stage.rejoin_log(),
        "at": time.time(),
    }
