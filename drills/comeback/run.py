"""Run the cases of a rejoin drill in turn on the deployed cluster, and update the report after each."""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from drills.comeback import clone, judge, refused, report, rewind
from drills.comeback.stage import CONFIG, RUN_ERRORS, log_round
from drills.two_phase.run import RESULTS
from harness import configuration, manager
from harness.cluster import Cluster
from harness.machine import Watch
from harness.progress import log_progress


@dataclass(frozen=True)
class Drill:
    """A rejoin drill. ``go`` runs one round (``rewind.go``). ``cases``: the descriptions by name. ``mutants``: the
    first case must detect each.
    """

    go: Callable[..., dict[str, Any]]
    description: str
    cases: Mapping[str, str]
    mutants: tuple[str, ...] = ()


DRILLS: Mapping[str, Drill] = {
    rewind.NAME: Drill(
        rewind.go, rewind.DESCRIPTION, {name: one.description for name, one in rewind.CASES.items()}, rewind.MUTANTS
    ),
    refused.NAME: Drill(
        refused.go, refused.DESCRIPTION, {name: one.description for name, one in refused.CASES.items()}, refused.MUTANTS
    ),
    clone.NAME: Drill(
        clone.go, clone.DESCRIPTION, {name: one.description for name, one in clone.CASES.items()}, clone.MUTANTS
    ),
}


def run(cluster: Cluster, scenario: str, names: Sequence[str], *, commits: int, mutant: str = "") -> int:
    """Run the drill and return the exit status: 0 if all checks pass."""
    drill = DRILLS[scenario]
    asked = list(names or drill.cases)
    rounds: list[dict[str, Any]] = []
    found: dict[str, Any] = {"checks": [], "verdict": "fail"}
    began_at = time.time()
    version = cluster.primary().version
    log_progress(f"{scenario}: {len(asked)} rounds" + (f", with the mutant {mutant}" if mutant else ""))
    # These drills test the operator's way. ``overload_crash`` tests the automatic clone.
    servers = [member.name for member in cluster.access.members]
    no_clone = configuration.changed(cluster.hosts, servers, CONFIG, {"clone_user": ""})
    with manager.manager_paused(cluster), no_clone:
        for name in asked:
            rounds.append(_one(drill, cluster, name, commits, mutant))
            log_round(rounds[-1])
            found = report.document(
                rounds,
                scenario=scenario,
                description=drill.description,
                asked=asked,
                all_cases=list(drill.cases),
                settings={"commits": commits},
                mutant=mutant,
                server_version=version,
                began_at=began_at,
                ended_at=time.time(),
            )
            report.write(found, RESULTS)
    for one in found["checks"]:
        log_progress(f"{'ok  ' if one['holds'] else 'FAIL'} {one['name']}: {one['said'][:400]}")
    log_progress(f"{found['verdict']}; written: {RESULTS / 'report.json'} and report.html")
    return 0 if found["verdict"] == "pass" else 1


def _one(drill: Drill, cluster: Cluster, name: str, commits: int, mutant: str) -> dict[str, Any]:
    began = time.monotonic()
    with Watch() as watch:
        try:
            found = drill.go(cluster, name, commits=commits, mutant=mutant)
        except RUN_ERRORS as error:
            evidence = getattr(error, "evidence", None)
            message = f"{type(error).__name__}: {error}" + (f" {str(evidence)[:2000]}" if evidence else "")
            found = {"checks": [judge.trouble(message)], "facts": {}}
    return {
        "case": name,
        "said": drill.cases[name],
        "seconds": round(time.monotonic() - began, 1),
        "condition": watch.condition.as_dict(),
        **found,
    }
