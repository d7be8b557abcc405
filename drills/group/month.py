"""A month in the life of an InnoDB Cluster: one fault or operation after another, under one load through Router.

Nothing is repaired by hand. The manager's write state is sampled throughout, and compared with the writer's log.
"""

from __future__ import annotations

import contextlib
import functools
import shutil
import time
from collections.abc import Mapping, Sequence
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import status

from drills.core import service_mutant
from drills.core.checks import Check
from drills.core.rounds import run_case, write_report
from drills.group import cases, judge, month_faults, month_operations
from drills.group.month_stage import Event, Stage
from drills.ledger import check_ledger
from drills.paths import REPORTS
from harness import manager
from harness.cluster import Cluster
from harness.innodb_cluster import InnoDBCluster

NAME = "cluster_month"
DESCRIPTION = "Faults and operations on an InnoDB Cluster in turn, under load through Router and without an operator"
EVENTS: Mapping[str, Event] = {each.__name__: each for each in (*month_faults.EVENTS, *month_operations.EVENTS)}
MUTANTS = {
    # A primary counts as writable because it is not read-only. The case primary_locked shows it.
    "trusts_flags": service_mutant.Mutant(
        NAME, "agrees", manager.UNIT, "group/health.py", "    return False if node.report else None", "    return True"
    ),
}


def run(asked: Sequence[str], mutant: str = "") -> int:
    """Run the drill and return the exit status: 0 if all checks pass."""
    began_at, place = time.time(), REPORTS / NAME
    shutil.rmtree(place, ignore_errors=True)
    place.mkdir(parents=True)
    stage = Stage(InnoDBCluster.open(), place)
    stage.prepare()
    version = stage.sql(stage.primary, "SELECT VERSION()")
    with contextlib.ExitStack() as stack:
        if mutant:
            stack.enter_context(service_mutant.installed(Cluster(stage.cluster.access, stage.hosts), MUTANTS[mutant]))
        stack.enter_context(stage.under_load())
        names = asked or (["primary_locked"] if mutant else list(EVENTS))
        rounds = [run_case(name, functools.partial(_event, stage, EVENTS[name]), judge.TITLES) for name in names]
    rounds.append(run_case("ledger", functools.partial(_ledger, stage), judge.TITLES))
    return write_report(
        rounds,
        judge.TITLES,
        scenario=NAME,
        description=DESCRIPTION,
        all_cases=[*EVENTS, "ledger"],
        mutant=mutant,
        server_version=version,
        began_at=began_at,
    )


def _event(stage: Stage, event: Event) -> tuple[list[Check], dict[str, Any]]:
    began = time.time()
    try:
        cases.wait_for_more_writes(stage.writer)
        checks = event(stage)
    finally:
        stage.hosts.heal()
    stage.cluster.until(status.OK)
    after = cases.wait_for_more_writes(stage.writer)
    acknowledged = stage.acknowledged(began)
    pause = {"outage": {"largest_gap_ms": 1000 * judge.longest_pause(acknowledged)}}
    agrees = judge.agrees([each for each in stage.samples if each[0] >= began], acknowledged)
    return [*checks, judge.served(pause, after), agrees], {"longest_pause_ms": pause["outage"]["largest_gap_ms"]}


def _ledger(stage: Stage) -> tuple[list[Check], dict[str, Any]]:
    checked = check_ledger(stage.cluster.access, stage.primary, stage.writer)
    return [judge.kept(checked)], checked["counts"]
