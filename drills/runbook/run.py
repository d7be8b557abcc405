"""Run the drill ``runbook``."""

from __future__ import annotations

import itertools
import shutil
import time
from collections.abc import Sequence
from contextlib import ExitStack
from functools import partial

from drills.core.checks import Check, trouble
from drills.core.rounds import Outcome, run_case, write_report
from drills.errors import RUN_ERRORS
from drills.paths import REPORTS
from drills.runbook.cases import CASES
from drills.runbook.incident import Incident
from drills.standby.stage import Stage
from harness.cluster import Cluster

__all__ = ["CASES", "DESCRIPTION", "NAME", "run"]

NAME = "runbook"
DESCRIPTION = "Each incident shows the runbook's headline, and the commands on that page end it"
TITLES = {
    "headline": "The status has the headline of the runbook's sample",
    "writes": "Writes work after the runbook's commands",
    "resolved": "The runbook's commands have ended the finding",
    "stays": "The primary is not moved",
    "whole": "Every server replicates and acknowledges",
    "rows": "Every acknowledged row is on the primary",
    "round": "The round ran to completion",
}


def _case(cluster: Cluster, name: str) -> Outcome:
    checks: list[Check] = []
    cluster.repair()
    with ExitStack() as stack:
        try:
            incident = Incident(Stage(cluster, REPORTS / NAME / name, stack))
            checks.extend(itertools.chain(CASES[name](incident), incident.end()))
        except RUN_ERRORS as error:
            checks.append(trouble(f"{type(error).__name__}: {error}"))
    return checks, {}


def run(asked: Sequence[str]) -> int:
    """Run the drill and return the exit status: 0 if all checks pass. A failed case does not end the run."""
    shutil.rmtree(REPORTS / NAME, ignore_errors=True)
    cluster, began_at = Cluster.open(), time.time()
    rounds = [run_case(name, partial(_case, cluster, name), TITLES) for name in asked or CASES]
    cluster.repair()
    about = {"scenario": NAME, "description": DESCRIPTION, "all_cases": list(CASES), "began_at": began_at}
    return write_report(rounds, TITLES, server_version=cluster.primary().version, **about)
