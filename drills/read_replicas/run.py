"""The drill ``read_replicas``: run the cases under one load, restore every member's role, and check the rows."""

from __future__ import annotations

import functools
import shutil
import time
from typing import Any

from drills.core.checks import Check, check, passed
from drills.core.rounds import run_case, write_report
from drills.ledger import check_ledger
from drills.paths import REPORTS
from drills.read_replicas import cases, judge
from drills.read_replicas.cases import CASES, HEALTHY_WITHIN, MUTANTS
from drills.read_replicas.stage import Stage, site
from drills.unattended.judge import rows
from drills.unattended.stage import Stage as UnattendedStage
from harness import manager
from harness.cluster import Cluster
from harness.writer import Writer

__all__ = ["DESCRIPTION", "MUTANTS", "NAME", "run"]

NAME = "read_replicas"
DESCRIPTION = "A read replica and a delayed replica through a switchover and two failovers, behind HAProxy"
RESTORED = "restored"
LOAD = {"connections": 3, "fresh_connections": 1, "pause_ms": 100, "read_timeout": 3.0}

Outcome = tuple[list[Check], dict[str, Any]]


def run(cluster: Cluster, mutant: str = "") -> int:
    """Run the drill and return the exit status: 0 if all checks pass.

    :raises HarnessError: no manager is deployed.
    :raises DrillError: the lab does not have five servers and HAProxy.
    """
    directory = REPORTS / NAME
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    first, began_at = cluster.primary(), time.time()
    writer = Writer(cluster.access, directory, prefix=cluster.hosts.network_of(manager.APPLICATION_HOST), load=LOAD)
    stage = Stage(cluster, writer, directory)
    stage.manager.ready(first.name)
    rounds: list[dict[str, Any]] = []
    try:
        with writer:
            writer.wait(first.server_uuid, 20, 60)
            for name, case in (MUTANTS[mutant] if mutant else CASES).items():
                rounds.append(run_case(name, functools.partial(_case, case, stage), judge.TITLES))
                if not passed(rounds[-1]):
                    break
        if passed(rounds[-1]):
            rounds.append(run_case(RESTORED, functools.partial(_restored, cluster, writer), judge.TITLES))
    finally:
        cluster.hosts.heal()
        cluster.repair()
    return write_report(
        rounds,
        judge.TITLES,
        scenario=NAME,
        description=DESCRIPTION,
        asked=[*(MUTANTS[mutant] if mutant else CASES), RESTORED],
        all_cases=[*CASES, RESTORED],
        mutant=mutant,
        server_version=first.version,
        began_at=began_at,
    )


def _case(case: cases.Case, stage: Stage) -> Outcome:
    return case(stage), {}


def _restored(cluster: Cluster, writer: Writer) -> Outcome:
    """Make both semi-sync replicas again by running ``site`` with the lab's own inventory."""
    site()
    seconds = UnattendedStage(cluster, writer).wait_until_healthy(HEALTHY_WITHIN)
    found = check_ledger(cluster.access, cluster.primary().name, writer)
    return [check("whole", [], f"all five acknowledge again after {seconds:.0f} s"), rows(found)], dict(found["counts"])
