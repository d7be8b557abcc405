"""Run the balancer cases one after the other, with a writer throughout, and write the report."""

from __future__ import annotations

import contextlib
import shutil
import time
from collections.abc import Mapping, Sequence
from typing import Any

from drills.balancer import judge
from drills.balancer.cases import CASES, MUTANTS
from drills.balancer.stage import BalancerStage
from drills.comeback import page, report
from drills.comeback.judge import Check
from drills.comeback.stage import RUN_ERRORS
from drills.programs import frame
from drills.two_phase.run import RESULTS
from drills.unattended import judge as unattended
from drills.unattended.run import check_rows
from harness.cluster import Cluster
from harness.machine import Watch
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
    directory = RESULTS / NAME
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
                rounds.append(_run_case(stage, name, mutant))
                unattended.log_checks(rounds[-1], log_progress)
                try:
                    stage.whole()
                except RUN_ERRORS:
                    break  # the next case would not start from a healthy cluster
        rounds.append(check_rows(cluster, writer))
        unattended.log_checks(rounds[-1], log_progress)
    finally:
        stage.close()
    document = report.document(
        rounds,
        scenario=NAME,
        description=DESCRIPTION,
        asked=[*asked, unattended.ROWS],
        all_cases=[*CASES, unattended.ROWS],
        settings={},
        mutant=mutant,
        server_version=primary.version,
        began_at=began_at,
        ended_at=time.time(),
        titles=judge.TITLES,
    )
    report.write(document, RESULTS, _render)
    log_progress(f"{document['verdict']}; written: {RESULTS / 'report.json'} and report.html")
    return 0 if document["verdict"] == "pass" else 1


def _run_case(stage: BalancerStage, name: str, mutant: str) -> dict[str, Any]:
    log_progress(f"{NAME}: {name}: {CASES[name].description}")
    checks: list[Check] = []
    with Watch() as watch:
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
    return {
        "case": name,
        "said": CASES[name].description,
        "seconds": round(watch.condition.seconds, 1),
        "condition": watch.condition.as_dict(),
        "checks": checks,
        "facts": {},
    }


def _render(document: Mapping[str, Any]) -> str:
    cases = "".join(
        f"<h2>{frame.text(one['case'])}: {frame.text(one['said'])}</h2>"
        + frame.checks((check["holds"], judge.TITLES[check["name"]], check["said"]) for check in one["checks"])
        for one in document["rounds"]
    )
    return page.document(document, "Clients behind HAProxy", cases, "The clients' logs are in the directory balancer.")
