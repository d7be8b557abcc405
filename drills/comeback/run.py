"""Run the cases of a rejoin drill in turn on the deployed cluster, and update the report after each."""

from __future__ import annotations

import functools
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from drills.comeback import clone, judge, page, refused, rewind
from drills.comeback.stage import CONFIG
from drills.core.rounds import Outcome, run_case, write_report
from harness import configuration, manager
from harness.cluster import Cluster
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
    began_at, status = time.time(), 1
    version = cluster.primary().version
    log_progress(f"{scenario}: {len(asked)} rounds" + (f", with the mutant {mutant}" if mutant else ""))
    # These drills test the operator's way. ``overload_crash`` tests the automatic clone.
    servers = [member.name for member in cluster.access.members]
    no_clone = configuration.changed(cluster.hosts, servers, CONFIG, {"clone_user": ""})

    def case(name: str) -> Outcome:
        found = drill.go(cluster, name, commits=commits, mutant=mutant)
        return found["checks"], found["facts"]

    with manager.manager_paused(cluster), no_clone:
        for name in asked:
            rounds.append(run_case(name, functools.partial(case, name), judge.TITLES, drill.cases[name]))
            status = write_report(
                rounds,
                judge.TITLES,
                page.render,
                scenario=scenario,
                description=drill.description,
                asked=asked,
                all_cases=list(drill.cases),
                settings={"commits": commits},
                mutant=mutant,
                server_version=version,
                began_at=began_at,
            )
    return status
