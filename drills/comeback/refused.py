"""``rewind_refused``: an unsafe rewind is refused, and no possibly acknowledged commit is removed automatically."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.proof import UNPROVEN

from drills.comeback import clients, judge, workload
from drills.comeback.clients import Statements
from drills.comeback.rewind import PROVEN, VERIFIED, change_a_row, compared, facts, waiting
from drills.comeback.stage import Stage, Waiting
from drills.core.checks import Check
from harness.cluster import Cluster

NAME = "rewind_refused"
DESCRIPTION = (
    "Conditions that forbid a rewind: the pre-start check preserves the binlog tail and starts the "
    "server read-only; mysql_rejoin archives the transactions that only this server has, lists those for "
    "which a client may have received OK, and clones the server only after they are accepted as lost"
)
TO_BE_CLONED = "to_be_cloned"
NOTHING_WAITS = "this server was a replica: no unacknowledged transactions in the binlog"
_A_FEW = 20
_HEARTBEAT_WITHIN = 30.0
"""Seconds in which the replicas must receive the heartbeat that reports semi-sync as off."""
_BY = "the drill rewind_refused"

GIVEN_UP_AT_ONCE, ROW_CHANGED = "given_up_at_once", "row_changed"
MUTANTS = (GIVEN_UP_AT_ONCE, ROW_CHANGED)


@dataclass(frozen=True)
class Case:
    """A case of the drill.

    :param gate: the reasons for which the pre-start check must not rewind.
    :param degraded: semi-sync is off, so all clients receive OK.
    :param started: mysqld was started before without the pre-start check. Its last binlog is empty, so there is nothing
        to check or preserve.
    :param before: statements to run before the fault.
    :param after: statements to run on the new primary before the old one is cloned.
    """

    description: str
    gate: Sequence[str]
    work: Callable[[], Sequence[Statements]]
    degraded: bool = False
    started: bool = False
    before: Sequence[str] = ()
    after: Sequence[str] = ()


CASES: Mapping[str, Case] = {
    "degraded": Case(
        "semi-sync was off before the crash: clients received OK for transactions that no replica has; loss accepted",
        ("promotion_not_proven", "semi_sync_degraded"),
        lambda: workload.inserts(_A_FEW),
        degraded=True,
    ),
    "earlier_file": Case(
        "mysqld was started without the pre-start check and killed again: the unacknowledged "
        "transactions are committed, in an earlier binlog",
        (NOTHING_WAITS,),
        lambda: workload.inserts(_A_FEW),
        started=True,
    ),
    "distributed": Case(
        "a prepared XA transaction is among the waiting commits: crash recovery does not roll it back",
        ("not_only_prepared",),
        lambda: [*workload.inserts(5), *workload.distributed()],
    ),
    "not_transactional": Case(
        "a MyISAM row is among the waiting commits: it is already written, and crash recovery does not remove it",
        ("not_only_prepared",),
        lambda: [*workload.inserts(5), *workload.not_transactional()],
        before=workload.flat_table(),
        after=workload.no_flat_table(),
    ),
}


def go(cluster: Cluster, name: str, *, commits: int, mutant: str) -> dict[str, Any]:
    """Run one round, like ``rewind.go``."""
    case = CASES[name]
    stage = Stage(cluster)
    try:
        return _round(stage, case, mutant)
    finally:
        stage.clean()


def _round(stage: Stage, case: Case, mutant: str) -> dict[str, Any]:
    before = stage.prepare()
    stage.write(stage.old.name, [*workload.no_flat_table(), *case.before])
    wanted = case.work()
    checks = []
    if case.degraded:
        seen = _commit_without_semi_sync(stage, wanted)
        codes = stage.refusal()
        checks += [
            judge.all_succeeded(seen.asked, seen.succeeded),
            judge.refused(codes, ("semi_sync_was_off",)),
        ]
        report = stage.fail_over(accept=_BY)
    else:
        seen = waiting(stage, wanted)
        checks.append(judge.waited(seen.asked, seen.number, seen.succeeded, seen.errors))
        report = stage.fail_over()
    checks.append(judge.promoted(report["zero_loss"], UNPROVEN if case.degraded else PROVEN, stage.new))
    stage.heal()
    if case.started:
        with stage.without_pre_start_check():
            stage.start()
            stage.until(lambda: stage.answers(stage.old.name), 120.0, f"{stage.old.name} answers")
            stage.kill()
    stage.start()
    row = stage.until_decided()
    unacknowledged = row.get("gtids", "")
    checks += [
        judge.refused(parse_refusal_codes(stage.rejoin_log()), case.gate),
        *([] if case.started else [judge.kept(stage.kept(), ".kept")]),
        judge.way(row, TO_BE_CLONED),
        judge.harmless(*harmless(stage)),
        judge.archived(unacknowledged, stage.manifest(row.get("archive", "")), seen.asked),
    ]
    known = facts(stage, seen, row)
    stage.write(stage.new, case.after)
    checks += _cloned(stage, case, unacknowledged, mutant)
    if mutant == ROW_CHANGED:
        change_a_row(stage)
    return {"checks": [*checks, *compared(stage, before)], "facts": {**known, "journal": stage.rejoin_log()}}


def _commit_without_semi_sync(stage: Stage, wanted: Sequence[Statements]) -> Waiting:
    """Disable semi-sync, wait until the replicas know, partition them, commit with OK, and kill the primary."""
    stage.hosts.inject(stage.old.name, "semi_sync_off")
    stage.until(
        lambda: _replicas_know_semi_sync_is_off(stage), _HEARTBEAT_WITHIN, "the replicas learn that semi-sync is off"
    )
    with stage.clients(wanted) as connections:
        stage.cut()
        connections.send()
        succeeded, errors = connections.answers(60.0)
        stage.kill()
    return Waiting(len(wanted), succeeded, 0, succeeded, tuple(errors))


def _replicas_know_semi_sync_is_off(stage: Stage) -> bool:
    ask = f"SELECT source_active FROM lossless_ha.heartbeat WHERE server_uuid = '{stage.old.server_uuid}'"
    replicas = [member.name for member in stage.cluster.access.members if member.name != stage.old.name]
    return all(stage.hosts.run(name, "mysql", "-N", "-B", "-e", ask).strip() == "0" for name in replicas)


def _cloned(stage: Stage, case: Case, unacknowledged: str, mutant: str) -> list[Check]:
    checks = []
    if case.degraded:
        _status, _output, result = stage.rejoin(unacknowledged if mutant == GIVEN_UP_AT_ONCE else "")
        named = str((result.get("evidence") or {}).get("gtids", ""))
        code = str(result.get("code", ""))
        checks.append(judge.refused({code} - {""}, ("may_be_acknowledged",), unacknowledged, named))
    status, output, _result = stage.rejoin(unacknowledged if case.degraded else "")
    why = stage.until_lossless()
    checks.append(judge.playbook_succeeded(status, output))
    checks.append(judge.way(stage.row(), VERIFIED, cloned=True))
    checks.append(judge.registered(why))
    return checks


def harmless(stage: Stage) -> tuple[bool, str]:
    """Return whether the old primary is read-only, and its replication source."""
    with clients.cursor(stage.socket(stage.old.name)) as cursor:
        cursor.execute("SELECT @@GLOBAL.super_read_only AS closed")
        closed = bool(cursor.fetchone()["closed"])
        cursor.execute(
            "SELECT c.HOST AS host FROM performance_schema.replication_connection_configuration c"
            " JOIN performance_schema.replication_connection_status s USING (CHANNEL_NAME) WHERE s.SERVICE_STATE = 'ON'"
        )
        return closed, ", ".join(str(row["host"]) for row in cursor.fetchall())


def parse_refusal_codes(lines: Sequence[str]) -> tuple[str, ...]:
    """Return the reason codes that the pre-start check logged, or ``NOTHING_WAITS``. Pure."""
    mark = "restart gate: not rewound, "
    codes = [line.partition(mark)[2].partition(":")[0] for line in lines if mark in line]
    return (*codes, *(NOTHING_WAITS for line in lines if NOTHING_WAITS in line))
