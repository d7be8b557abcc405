"""``clone_rejoin``: the old primary bypasses the pre-start check, so it is archived and cloned, despite faults."""

from __future__ import annotations

import contextlib
import threading
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError

from drills.comeback import clients, judge, workload
from drills.comeback.rewind import PROVEN, ROW_CHANGED, VERIFIED, change_a_row, compared, facts, waiting
from drills.comeback.stage import REJOIN_UNIT, Stage
from drills.core.checks import Check, check
from drills.errors import DrillError
from harness.cluster import Cluster
from harness.errors import HarnessError

NAME = "clone_rejoin"
DESCRIPTION = (
    "The old primary was started without its pre-start check and committed unacknowledged transactions: "
    "they are archived, and the playbook rejoin clones the server. If the donor dies or the disk fills "
    "halfway, the error is reported, nothing is marked as done, and a second run succeeds"
)
TO_BE_CLONED = "to_be_cloned"
_A_FEW = 20
_MEBIBYTES_A_SECOND = 8
_HALF = 0.5
_HALF_WITHIN = 300.0
_POLL_INTERVAL = 0.1
_FILLED = 2
"""Multiples of 50 MiB of acknowledged data, for cases in which the clone must take a while."""

MUTANTS = (ROW_CHANGED,)

_PROGRESS = (
    "SELECT COALESCE(SUM(DATA), 0) AS data, COALESCE(SUM(ESTIMATE), 0) AS estimate"
    " FROM performance_schema.clone_progress WHERE STAGE = 'FILE COPY'"
)
_SOURCE = "SELECT SOURCE AS source, STATE AS state FROM performance_schema.clone_status"


@dataclass(frozen=True)
class Case:
    """A case. ``breaks`` injects a fault halfway through the clone and describes it. ``codes``: the expected errors."""

    description: str
    breaks: Callable[[Stage, str], str] | None = None
    codes: tuple[str, ...] = ()


def _donor_dies(stage: Stage, donor: str) -> str:
    # systemd restarts it. If the donor stays down, the recipient's mysqld waits for five minutes.
    stage.hosts.inject(donor, "mysqld_kill")
    return f"mysqld of the donor {donor} was killed"


def _disk_fills(stage: Stage, _donor: str) -> str:
    stage.hosts.inject(stage.old.name, "disk_full")
    return f"the disk of {stage.old.name} is full"


CASES: Mapping[str, Case] = {
    "started": Case("started without the pre-start check: archived and cloned by one playbook run"),
    "donor_dies": Case(
        "the donor's mysqld dies halfway through the clone", _donor_dies, ("clone_failed", "lock_lost", "primary_lost")
    ),
    "disk_fills": Case("the recipient's disk fills halfway through the clone", _disk_fills, ("clone_failed",)),
}


def go(cluster: Cluster, name: str, *, commits: int, mutant: str) -> dict[str, Any]:
    """Run one round, like ``rewind.go``."""
    stage = Stage(cluster)
    try:
        return _round(stage, CASES[name], mutant)
    finally:
        stage.clean()


def _round(stage: Stage, case: Case, mutant: str) -> dict[str, Any]:
    before = stage.prepare(filled=_FILLED if case.breaks else 0)
    seen = waiting(stage, [*workload.inserts(_A_FEW), *workload.changes()])
    report = stage.fail_over()
    stage.heal()
    with stage.without_pre_start_check():
        stage.start()
    stage.hosts.run(stage.old.name, "systemctl", "restart", "--no-block", REJOIN_UNIT)
    row = stage.until_decided()
    unacknowledged = row.get("gtids", "")
    checks = [
        judge.waited(seen.asked, seen.number, seen.succeeded, seen.errors),
        judge.promoted(report["zero_loss"], PROVEN, stage.new),
        judge.way(row, TO_BE_CLONED),
        judge.archived(unacknowledged, stage.manifest(row.get("archive", "")), seen.asked),
    ]
    known = facts(stage, seen, row)
    if case.breaks is not None:
        checks += _broken(stage, case)
    status, output, _result = stage.rejoin()
    checks += [judge.playbook_succeeded(status, output), judge.registered(stage.until_lossless())]
    checks.append(judge.way(stage.row(), VERIFIED, cloned=True))
    if mutant == ROW_CHANGED:
        change_a_row(stage)
    return {"checks": [*checks, *compared(stage, before)], "facts": {**known, "journal": stage.rejoin_log()}}


def _broken(stage: Stage, case: Case) -> list[Check]:
    """Run the playbook a first time, inject the fault, and heal it afterwards."""
    with clients.cursor(stage.socket(stage.old.name)) as cursor:
        cursor.execute("SET GLOBAL clone_max_data_bandwidth = %s", (_MEBIBYTES_A_SECOND,))
    ended: list[tuple[int, str, dict[str, Any]]] = []
    playbook = threading.Thread(target=lambda: ended.append(stage.rejoin()), daemon=True)
    playbook.start()
    share, donor = _half(stage, playbook)
    broke = case.breaks(stage, donor) if case.breaks else ""
    playbook.join()
    status, output, result = ended[0]
    stage.hosts.heal()
    for member in stage.cluster.access.members:
        stage.until(lambda name=member.name: stage.answers(name), 180.0, f"{member.name} answers")  # type: ignore[misc]
    state = stage.row().get("state", "")
    _writable(stage)
    code, message = str(result.get("code", "")), str(result.get("msg", output[-400:]))
    checks = [judge.broke(broke, share), judge.failure_reported(status, code, message, case.codes)]
    if state == VERIFIED:
        checks.append(check("not_done", ["the rejoin table says verified after a failed clone"], ""))
    return checks


def _half(stage: Stage, playbook: threading.Thread) -> tuple[float, str]:
    """Wait until half of the data is copied. Return the fraction and the donor's name."""
    ends = time.monotonic() + _HALF_WITHIN
    while playbook.is_alive() and time.monotonic() < ends:
        with contextlib.suppress(DrillError, OSError), clients.cursor(stage.socket(stage.old.name)) as cursor:
            cursor.execute(_SOURCE)
            row = cursor.fetchone() or {}
            cursor.execute(_PROGRESS)
            seen = cursor.fetchone()
            share = float(seen["data"]) / float(seen["estimate"] or 1)
            if row.get("state") == "In Progress" and share >= _HALF:
                return share, _named(stage, str(row["source"]))
        time.sleep(_POLL_INTERVAL)
    raise DrillError("no clone reached 50%")


def _named(stage: Stage, source: str) -> str:
    host = source.rpartition(":")[0]
    return next(str(member.name) for member in stage.cluster.access.members if member.host == host)


def _writable(stage: Stage) -> None:
    """Make the primary writable again if it was the donor and died.

    It accepts writes once its semi-sync replicas have all its transactions. The rejoining server is not touched.
    """

    def open_again() -> bool:
        observation, _diagnosis = stage.cluster.observe()
        state = observation.states.get(stage.new)
        if state is not None and state.writable:
            return True
        with contextlib.suppress(HaError, HarnessError):
            stage.cluster.converge(frozenset())
        return False

    stage.until(open_again, 180.0, f"{stage.new} is writable")
