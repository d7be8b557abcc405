"""Run the cases in turn, then compare everything. The report is updated after each case."""

from __future__ import annotations

import functools
import time
from collections.abc import Callable, Sequence
from typing import Any

from drills.comeback import report
from drills.comeback.judge import trouble
from drills.comeback.stage import RUN_ERRORS, log_round
from drills.reconcile import cases, judge, page
from drills.reconcile.cases import CASES, Options
from drills.reconcile.mutants import MUTANTS
from drills.reconcile.stage import Stage
from drills.two_phase.run import RESULTS
from harness import manager
from harness.cluster import Cluster
from harness.machine import Watch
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
    found: dict[str, Any] = {"checks": [], "verdict": "fail"}
    began_at = time.time()
    version = cluster.primary().version
    log_progress(
        f"{NAME}: {', '.join(asked)}" + (f"; with the mutant {mutant}: {MUTANTS[mutant].description}" if mutant else "")
    )
    with manager.manager_paused(cluster):
        for name in (*asked, AFTERWARDS):
            if name == AFTERWARDS:
                rounds.append(_one(name, _AFTERWARDS_DESCRIPTION, functools.partial(_everything, cluster)))
            else:
                go = functools.partial(_case, cluster, name, options, mutant)
                rounds.append(_one(name, CASES[name].description, go))
            log_round(rounds[-1])
            found = report.document(
                rounds,
                scenario=NAME,
                description=DESCRIPTION,
                asked=asked,
                all_cases=list(CASES),
                titles=judge.TITLES,
                settings={"delay": options.delay, "minutes": options.minutes, "rounds_of_clean": options.rounds},
                mutant=mutant,
                server_version=version,
                began_at=began_at,
                ended_at=time.time(),
            )
            report.write(found, RESULTS, page.render)
    for one in found["checks"]:
        log_progress(f"{'ok  ' if one['holds'] else 'FAIL'} {one['name']}: {one['said'][:400]}")
    log_progress(f"{found['verdict']}; written: {RESULTS / 'report.json'} and report.html")
    return 0 if found["verdict"] == "pass" else 1


def _case(cluster: Cluster, name: str, options: Options, mutant: str) -> dict[str, Any]:
    return cases.go(Stage(cluster, mutant), name, options)


def _everything(cluster: Cluster) -> dict[str, Any]:
    whole = Stage(cluster).truth(())
    facts = {
        "comparisons": 1,
        "compared_in": whole["seconds"],
        "rows": whole["counts"]["rows"],
        "rechecked": whole["counts"]["rechecked"],
        "verdicts": whole["counts"]["by_verdict"],
    }
    return {"checks": [judge.restored(whole)], "facts": facts}


def _one(name: str, description: str, go: Callable[[], dict[str, Any]]) -> dict[str, Any]:
    began = time.monotonic()
    with Watch() as watch:
        try:
            found = go()
        except RUN_ERRORS as error:
            evidence = getattr(error, "evidence", None)
            why = f"{type(error).__name__}: {error}" + (f" {str(evidence)[:2000]}" if evidence else "")
            found = {"checks": [trouble(why)], "facts": {}}
    return {
        "case": name,
        "said": description,
        "seconds": round(time.monotonic() - began, 1),
        "condition": watch.condition.as_dict(),
        **found,
    }
