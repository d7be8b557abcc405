"""Run the balancer cases one after the other, with a writer throughout, and write the report."""

from __future__ import annotations

import contextlib
import functools
import shutil
import time
from collections.abc import Sequence
from typing import Any

from drills.balancer import judge
from drills.balancer.cases import CASES, MUTANTS
from drills.balancer.stage import BalancerStage
from drills.core.checks import Check
from drills.core.rounds import Outcome, run_case, write_report
from drills.errors import RUN_ERRORS
from drills.paths import REPORTS
from drills.unattended import judge as unattended
from drills.unattended.run import check_rows
from harness.cluster import Cluster
from harness.manager import APPLICATION_HOST
from harness.progress import log_progress
from harness.writer import Writer

NAME = "balancer"
DESCRIPTION = "Failures known from other load balancers and connection pools, through real HAProxy and under load"
LOAD = {"connections": 4, "fresh_connections": 2, "connect_timeout": 3, "handshake_timeout": 5, "read_timeout": 10}
"""Long timeouts, so that an error comes from HAProxy or the cluster, not from a busy machine."""


def run(cluster: Cluster, names: Sequence[str], mutant: str = "") -> int:
    """Return an exit status: 0 when every check holds. A mutant runs its own case unless others are named."""
    asked = list(names or ([MUTANTS[mutant].case] if mutant else CASES))
    directory = REPORTS / NAME
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    primary, began_at = cluster.primary(), time.time()
    writer = Writer(cluster.access, directory, prefix=cluster.hosts.network_of(APPLICATION_HOST), load=LOAD)
    stage = BalancerStage(cluster, writer, directory)
    rounds: list[dict[str, Any]] = []
    try:
        with writer:
            writer.wait(primary.server_uuid, 100, 60)
            for name in asked:
                case = functools.partial(_case, stage, name, mutant)
                rounds.append(run_case(name, case, judge.TITLES, CASES[name].description))
                try:
                    stage.whole()
                except RUN_ERRORS:
                    break  # the next case would not start from a healthy cluster
        rounds.append(check_rows(cluster, writer))
    finally:
        stage.close()
    return write_report(
        rounds,
        judge.TITLES,
        scenario=NAME,
        description=DESCRIPTION,
        asked=[*asked, unattended.ROWS],
        all_cases=[*CASES, unattended.ROWS],
        mutant=mutant,
        server_version=primary.version,
        began_at=began_at,
    )


def _case(stage: BalancerStage, name: str, mutant: str) -> Outcome:
    log_progress(f"{NAME}: {name}: {CASES[name].description}")
    checks: list[Check] = []
    try:
        primary = stage.ready()
        with contextlib.ExitStack() as stack:
            if mutant:
                stack.enter_context(stage.haproxy.edited(MUTANTS[mutant].pattern, MUTANTS[mutant].replacement))
            checks += CASES[name].run(stage, primary)
        stage.over()
        checks.append(unattended.writes(stage.wait_for_writes(30)))
        stage.ready()
        checks.append(unattended.whole(time.time() - stage.since))
    except RUN_ERRORS as error:
        checks.append(unattended.trouble("case", f"{type(error).__name__}: {error}"))
    return checks, {}
