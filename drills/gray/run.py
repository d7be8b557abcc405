"""Run ``gray_failures`` on the deployed cluster, or with the named layout."""

from __future__ import annotations

import functools
import time
from collections.abc import Sequence
from contextlib import ExitStack

from drills.core.drill import GROUP_CASE
from drills.core.rounds import run_case, write_report
from drills.core.service_mutant import Mutant, installed
from drills.errors import DrillError
from drills.gray import cases, stage
from drills.gray.judge import TITLES
from drills.group import run as group
from harness import manager, witnesses
from harness.cluster import Cluster
from harness.paths import WORK
from harness.witnesses import HOST, SIDECAR

NAME, GROUP_DRILL = "gray_failures", "cluster_gray_failures"
DESCRIPTION = "Writes stop or crawl although mysqld runs, or something obstructs the failover"
LAYOUTS = (SIDECAR, HOST)
CHOICES = (*cases.CASES, *LAYOUTS, GROUP_CASE)
MUTANTS = {
    "waits_forever": Mutant(
        "disk_hung", "outage", manager.UNIT, "manager/config.py", 'float(values["max_write_stall"])', "0.0"
    ),
    "ignores_proxies": Mutant(
        "write_port_blocked", "honest", manager.UNIT, "manager/proxy_report.py", "return TIMED_OUT", "return REACHED"
    ),
}
"""``drill`` is the case that each must fail."""


def run(asked: Sequence[str], mutant: str) -> int:
    """Run the drill and return the exit status: 0 if all checks pass."""
    if GROUP_CASE in asked:
        if len(asked) > 1 or mutant:
            raise DrillError(f"to select cases or mutants of an InnoDB Cluster, use SCENARIO={GROUP_DRILL}")
        return group.run(GROUP_DRILL, ())
    layouts = [each for each in asked if each in LAYOUTS]
    if len(layouts) > 1:
        raise DrillError(f"name only one of {' and '.join(LAYOUTS)}")
    cluster = Cluster.open()
    manager.expect_deployed(cluster)
    if cluster.access.haproxy_writer is None:
        raise DrillError(f"{NAME} needs HAProxy; run: make managed LAB_HAPROXY=yes")
    version, began_at, deployed = cluster.primary().version, time.time(), witnesses.layout_of(cluster.hosts)
    layout = layouts[0] if layouts else deployed
    usual = [each.__name__ for each in (cases.WITH_WITNESSES if layout else cases.WITHOUT_WITNESSES)]
    names = [each for each in asked if each in cases.CASES] or ([MUTANTS[mutant].drill] if mutant else usual)
    if not layout and cases.witness_disk_hung.__name__ in names:
        raise DrillError(f"witness_disk_hung needs witnesses; add {SIDECAR} or {HOST} to CASE")
    with ExitStack() as undo:
        if layout != deployed:
            cluster, _playbooks = undo.enter_context(witnesses.deployed(cluster, layout, WORK / NAME))
        if mutant:
            undo.enter_context(installed(cluster, MUTANTS[mutant]))
        rounds = []
        for name in names:
            case = cases.CASES[name]
            rounds.append(run_case(name, functools.partial(stage.play, cluster, case), TITLES, case.__doc__ or ""))
        about = {"scenario": NAME, "description": DESCRIPTION, "all_cases": usual, "mutant": mutant}
        settings = {"layout": layout or cluster.access.acknowledgement}
        return write_report(rounds, TITLES, server_version=version, began_at=began_at, settings=settings, **about)
