"""Run the cases in turn, then compare everything. The report is updated after each case."""

from __future__ import annotations

import functools
import time
from collections.abc import Sequence
from typing import Any

from drills.core.rounds import Outcome, run_case, write_report
from drills.reconcile import cases, judge, page
from drills.reconcile.cases import CASES, Options
from drills.reconcile.mutants import MUTANTS
from drills.reconcile.stage import Stage
from harness import manager
from harness.cluster import Cluster
from harness.progress import log_progress

NAME = "reconcile"
DESCRIPTION = (
    "Differences are planted on a replica outside replication while an application writes: all are found "
    "by key, and nothing else is reported"
)
AFTERWARDS = "afterwards"
_AFTERWARDS_DESCRIPTION = "every table of every schema, with no writes in progress: the replicas match the primary"


def run(cluster: Cluster, names: Sequence[str], options: Options, mutant: str = "") -> int:
    """Run the drill and return the exit status: 0 if all checks pass.

    :param names: the cases. If empty, all cases, or the one that must detect the mutant.
    """
    asked = list(names or ([MUTANTS[mutant].case] if mutant else CASES))
    rounds: list[dict[str, Any]] = []
    began_at, status = time.time(), 1
    version = cluster.primary().version
    log_progress(
        f"{NAME}: {', '.join(asked)}" + (f"; with the mutant {mutant}: {MUTANTS[mutant].description}" if mutant else "")
    )
    with manager.manager_paused(cluster):
        for name in (*asked, AFTERWARDS):
            if name == AFTERWARDS:
                rounds.append(run_case(name, lambda: _everything(cluster), judge.TITLES, _AFTERWARDS_DESCRIPTION))
            else:
                go = functools.partial(_case, cluster, name, options, mutant)
                rounds.append(run_case(name, go, judge.TITLES, CASES[name].description))
            status = write_report(
                rounds,
                judge.TITLES,
                page.render,
                scenario=NAME,
                description=DESCRIPTION,
                asked=asked,
                all_cases=list(CASES),
                settings={"delay": options.delay, "minutes": options.minutes, "rounds_of_clean": options.rounds},
                mutant=mutant,
                server_version=version,
                began_at=began_at,
            )
    return status


def _case(cluster: Cluster, name: str, options: Options, mutant: str) -> Outcome:
    found = cases.go(Stage(cluster, mutant), name, options)
    return found["checks"], found["facts"]


def _everything(cluster: Cluster) -> Outcome:
    whole = Stage(cluster).truth(())
    facts = {
        "comparisons": 1,
        "compared_in": whole["seconds"],
        "rows": whole["counts"]["rows"],
        "rechecked": whole["counts"]["rechecked"],
        "verdicts": whole["counts"]["by_verdict"],
    }
    return [judge.restored(whole)], facts
