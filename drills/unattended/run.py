"""Run routine events in turn under load, without an operator, and write the report."""

from __future__ import annotations

import shutil
import time
from collections.abc import Mapping, Sequence
from typing import Any

from drills.comeback import page, report
from drills.comeback.stage import RUN_ERRORS
from drills.ledger import check_ledger
from drills.programs import checker
from drills.two_phase.run import RESULTS
from drills.unattended import judge, upgrades
from drills.unattended.events import EVENTS, Event
from drills.unattended.stage import Stage
from harness import manager
from harness.cluster import Cluster
from harness.machine import Watch
from harness.progress import log_progress
from harness.writer import Writer

NAME = "ordinary_month"
ALONE = ("power_cut", "second_crash")
"""Events that are also drills by themselves."""
MONTH = "A month of routine events, in turn; after each the cluster resumes writes and becomes healthy automatically"
DRILLS: Mapping[str, tuple[str, Mapping[str, Event]]] = {
    NAME: (MONTH, EVENTS),
    **dict.fromkeys(ALONE, (MONTH, EVENTS)),
    upgrades.NAME: ("A new release on every server, under load, and the cluster serves throughout", upgrades.UPGRADES),
}
"""The description and the events of each drill."""
LOAD = {"connections": 6, "fresh_connections": 2, "pause_ms": 15, "read_timeout": 3.0}
LEAST_BEFORE = 100
HEALTHY_WITHIN = 150.0


def run(cluster: Cluster, names: Sequence[str], scenario: str = NAME) -> int:
    """Run a drill and return the exit status: 0 if all checks pass.

    :raises HarnessError: no manager is deployed.
    """
    manager.expect_deployed(cluster)
    description, events = DRILLS[scenario]
    asked = list(names or events)
    directory = RESULTS / scenario
    shutil.rmtree(directory, ignore_errors=True)
    directory.mkdir(parents=True)
    version = cluster.primary().version
    began_at = time.time()
    rounds: list[dict[str, Any]] = []
    prefix = ("nice", "-n", "-5", *cluster.hosts.network_of(manager.APPLICATION_HOST))
    writer = Writer(cluster.access, directory, prefix=prefix, load=LOAD)
    stage = Stage(cluster, writer)
    log_progress(f"{scenario}: {', '.join(asked)}")
    try:
        with writer:
            writer.wait(cluster.primary().server_uuid, LEAST_BEFORE, 60)
            for name in asked:
                rounds.append(_one(stage, name, events[name]))
                judge.log_checks(rounds[-1], log_progress)
                if not judge.passed(rounds[-1]):
                    break  # the next event would not start from a healthy cluster
        rounds.append(check_rows(cluster, writer))
    finally:
        stage.close()
    found = report.document(
        rounds,
        scenario=scenario,
        description=description,
        asked=[*asked, judge.ROWS],
        all_cases=[*events, judge.ROWS],
        settings={},
        mutant="",
        server_version=version,
        began_at=began_at,
        ended_at=time.time(),
        titles=judge.TITLES,
    )
    report.write(found, RESULTS, _page)
    log_progress(f"{found['verdict']}; written: {RESULTS / 'report.json'} and report.html")
    return 0 if found["verdict"] == "pass" else 1


def _page(found: Mapping[str, Any]) -> str:
    return page.render(found)


def _one(stage: Stage, name: str, event: Event) -> dict[str, Any]:
    began, began_at = time.monotonic(), time.time()
    checks: list[dict[str, Any]] = []
    facts: dict[str, Any] = {}
    with Watch() as watch:
        try:
            event.do(stage)
            facts["writes_after_s"] = round(stage.wait_for_writes(event.writes_within), 2)
            checks.append(judge.writes(facts["writes_after_s"]))
            if event.longest_pause:
                facts["longest_pause_s"] = round(stage.longest_pause(began_at), 2)
                checks.append(judge.pause(facts["longest_pause_s"], event.longest_pause))
            facts["whole_after_s"] = round(stage.wait_until_healthy(HEALTHY_WITHIN), 1)
            checks.append(judge.whole(facts["whole_after_s"]))
        except RUN_ERRORS as error:
            checks.append(judge.trouble("whole" if checks else "writes", f"{type(error).__name__}: {error}"))
    return {
        "case": name,
        "said": event.description,
        "seconds": round(time.monotonic() - began, 1),
        "condition": watch.condition.as_dict(),
        "checks": checks,
        "facts": facts,
    }


def check_rows(cluster: Cluster, writer: Writer) -> dict[str, Any]:
    """Check that every transaction acknowledged during the drill is on every server."""
    began = time.monotonic()
    with Watch() as watch:
        try:
            checks = [judge.rows(check_ledger(cluster.access, cluster.primary().name, writer))]
        except (*RUN_ERRORS, checker.CheckError, OSError) as error:
            checks = [judge.trouble("rows", f"{type(error).__name__}: {error}")]
    return {
        "case": judge.ROWS,
        "said": "every acknowledged row is on every server",
        "seconds": round(time.monotonic() - began, 1),
        "condition": watch.condition.as_dict(),
        "checks": checks,
        "facts": {},
    }
