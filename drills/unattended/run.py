"""Run routine events in turn under load, without an operator, and write the report."""

from __future__ import annotations

import functools
import shutil
import time
from collections.abc import Mapping, Sequence
from typing import Any

from drills.core.checks import passed
from drills.core.rounds import Outcome, run_case, write_report
from drills.errors import RUN_ERRORS
from drills.ledger import check_ledger
from drills.paths import REPORTS
from drills.programs import checker
from drills.unattended import judge, upgrades
from drills.unattended.events import EVENTS, Event
from drills.unattended.stage import Stage
from harness import manager
from harness.cluster import Cluster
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
    directory = REPORTS / scenario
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
                event = functools.partial(_event, stage, events[name])
                rounds.append(run_case(name, event, judge.TITLES, events[name].description))
                if not passed(rounds[-1]):
                    break  # the next event would not start from a healthy cluster
        rounds.append(check_rows(cluster, writer))
    finally:
        stage.close()
    return write_report(
        rounds,
        judge.TITLES,
        scenario=scenario,
        description=description,
        asked=[*asked, judge.ROWS],
        all_cases=[*events, judge.ROWS],
        server_version=version,
        began_at=began_at,
    )


def _event(stage: Stage, event: Event) -> Outcome:
    began_at = time.time()
    checks: list[dict[str, Any]] = []
    facts: dict[str, Any] = {}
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
    return checks, facts


def check_rows(cluster: Cluster, writer: Writer) -> dict[str, Any]:
    """Check that every transaction acknowledged during the drill is on every server."""

    def case() -> Outcome:
        try:
            return [judge.rows(check_ledger(cluster.access, cluster.primary().name, writer))], {}
        except (*RUN_ERRORS, checker.CheckError, OSError) as error:
            return [judge.trouble("rows", f"{type(error).__name__}: {error}")], {}

    return run_case(judge.ROWS, case, judge.TITLES, "every acknowledged row is on every server")
