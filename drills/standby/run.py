"""Run the drill ``standby_region`` or ``last_server``."""

from __future__ import annotations

import shutil
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any, NamedTuple

from drills.core import service_mutant
from drills.core.checks import Check, passed, trouble
from drills.core.rounds import run_case, write_report
from drills.core.service_mutant import Mutant
from drills.errors import RUN_ERRORS
from drills.paths import REPORTS
from drills.standby import last_server, region
from drills.standby.stage import Stage
from harness import keeper, layout, manager
from harness.cluster import Cluster
from harness.hosts import Hosts
from lab import layouts

REGION, LAST_SERVER = "standby_region", "last_server"
Case = Callable[[Stage], Iterator[Check]]


class Drill(NamedTuple):
    """``mutants``: each with the case that it fails."""

    description: str
    cases: Mapping[str, Case]
    mutants: Mapping[str, tuple[str, Mutant]]


_KEEPS_LEASE = Mutant(REGION, "fenced", keeper.UNIT, "keeper/lease.py", "seen.term, facts.peer_term", "seen.term, 0")
_STAYS_ALONE = Mutant(LAST_SERVER, "semi_sync", manager.UNIT, "replication/member.py", "self._resume_semi_sync,", "")
DRILLS: Mapping[str, Drill] = {
    REGION: Drill(
        "A standby city 80 ms away: a move and back, a forced promotion, a failover there, and the lost city's return",
        region.CASES,
        {"keeps_lease": ("cut_off", _KEEPS_LEASE)},
    ),
    LAST_SERVER: Drill(
        "One server takes writes alone, until the others return",
        last_server.CASES,
        {"stays_alone": ("primary_survives", _STAYS_ALONE)},
    ),
}
TITLES = {
    "refused": "A forced promotion is refused while the primary lives",
    "moved": "The planned move is proven",
    "whole": "Every server replicates, and only those of the active city acknowledge",
    "rpo": "The status has the RPO of the other city",
    "predicted": "Check mode has shown the last transaction",
    "promoted": "The forced promotion is unproven, and writes resume",
    "archive": "The new primary has what only the archive had",
    "repeated": "Repeating the command changes nothing",
    "critical": "The status is CRITICAL, and says that RPO 0 is suspended",
    "restarted": "The last server takes writes again after a restart",
    "semi_sync": "Semi-sync resumes by itself",
    "failover": "The next failover is automatic and proven",
    "backups": "The binlog archiver follows",
    "two_primaries": "The proxies reach two writable primaries",
    "one_route": "The new city's proxy does not use the old primary",
    "fenced": "The old primary is fenced",
    "returned": "The old servers run read-only",
    "kept": "The lost rows are reported, and not overwritten",
    "rows": "Every acknowledged row is on the primary, or reported as lost",
    "round": "The round ran to completion",
}


def _case(cluster: Cluster, case: Case, directory: Path, mutant: Mutant | None) -> tuple[list[Check], dict[str, Any]]:
    checks = []
    with ExitStack() as stack:
        if mutant:
            stack.enter_context(service_mutant.installed(cluster, mutant))
        stack.callback(cluster.hosts.heal)
        cluster.repair()
        try:
            for found in case(Stage(cluster, directory, stack)):
                checks.append(found)
                if not found["holds"]:
                    break
        except RUN_ERRORS as error:
            checks.append(trouble(f"{type(error).__name__}: {error}"))
    return checks, {}


def run(name: str, asked: Sequence[str], mutant: str) -> int:
    """Run the drill and return the exit status: 0 if all checks pass."""
    drill, directory = DRILLS[name], REPORTS / name
    shutil.rmtree(directory, ignore_errors=True)
    Hosts().heal()
    if name == REGION:
        layout.deploy(layouts.STANDBY_CITY)
    cluster, began_at, rounds = Cluster.open(), time.time(), []
    its_case, defect = drill.mutants.get(mutant, ("", None))
    cases = list(asked or ([its_case] if mutant else drill.cases))
    cluster.repair()
    version = cluster.primary().version
    for case in cases:
        rounds.append(run_case(case, partial(_case, cluster, drill.cases[case], directory / case, defect), TITLES))
        if not passed(rounds[-1]):
            break
    about = {"scenario": name, "description": drill.description, "asked": cases, "all_cases": list(drill.cases)}
    status = write_report(rounds, TITLES, mutant=mutant, server_version=version, began_at=began_at, **about)
    cluster.repair()
    return status
