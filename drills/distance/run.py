"""Run a distance drill: deploy its layout, run its cases at its round trip, and write the report."""

from __future__ import annotations

import shutil
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from drills.core import service_mutant
from drills.core.checks import Check, passed, trouble
from drills.core.rounds import run_case, write_report
from drills.distance import judge, mutants
from drills.distance.cases import one_of_two_cities_continues, primary_site_fails
from drills.distance.stage import Stage
from drills.errors import RUN_ERRORS
from drills.paths import REPORTS
from harness import layout
from harness.cluster import Cluster
from harness.hosts import Hosts
from harness.progress import log_progress
from harness.sites import Sites
from lab import layouts
from lab.faults import places

Case = Callable[[Stage], Iterator[Check]]


@dataclass(frozen=True)
class Drill:
    description: str
    layout: layouts.Layout
    round_trip_ms: float
    cases: Mapping[str, Case]


DRILLS: Mapping[str, Drill] = {
    "zone_lost": Drill(
        "Three zones: the primary's zone is lost, and comes back",
        layouts.THREE_ZONES,
        5,
        {"lost": partial(primary_site_fails, lost=True)},
    ),
    "city_lost": Drill(
        "Three cities: the primary's city is lost, and comes back",
        layouts.THREE_CITIES,
        25,
        {"lost": partial(primary_site_fails, lost=True)},
    ),
    "city_partitioned": Drill(
        "Three cities: the primary's city is cut off with its manager and clients, and comes back",
        layouts.THREE_CITIES,
        25,
        {"partitioned": partial(primary_site_fails, lost=False)},
    ),
    "two_cities": Drill(
        "Two cities are separated: an operator lets one continue alone, and the other comes back",
        layouts.TWO_CITIES,
        25,
        {
            "without_primary": partial(one_of_two_cities_continues, with_primary=False),
            "with_primary": partial(one_of_two_cities_continues, with_primary=True),
        },
    ),
}


def run(name: str, cases: Sequence[str], mutant: str = "") -> int:
    """Run a drill and return the exit status: 0 if all checks pass. The cluster is repaired after a failure."""
    drill, directory = DRILLS[name], REPORTS / name
    asked = list(cases or drill.cases)
    shutil.rmtree(directory, ignore_errors=True)
    _heal(Hosts())
    layout.deploy(drill.layout)
    cluster = Cluster.open()
    service_mutant.remove(cluster)
    sites = Sites(cluster, drill.layout.survives)
    version, began_at = cluster.primary().version, time.time()
    log_progress(f"{name}: {drill.description}" + (f"; mutant {mutant}: the drill must fail" if mutant else ""))
    rounds: list[dict[str, Any]] = []
    with sites.distance(sites.links(drill.round_trip_ms)):
        for case in asked:
            rounds.append(run_case(case, partial(_case, sites, drill, case, directory / case, mutant), judge.TITLES))
            if not passed(rounds[-1]):
                break
    status = write_report(
        rounds,
        judge.TITLES,
        scenario=name,
        description=drill.description,
        asked=asked,
        all_cases=list(drill.cases),
        settings={"round_trip_ms": drill.round_trip_ms},
        mutant=mutant,
        server_version=version,
        began_at=began_at,
    )
    cluster.repair()
    sites.ready()
    log_progress("the cluster is healthy, and every manager is ready for the next failover")
    return status


def _case(sites: Sites, drill: Drill, case: str, directory: Path, mutant: str) -> tuple[list[Check], dict[str, Any]]:
    directory.mkdir(parents=True)
    cluster, defect = sites.cluster, mutants.MUTANTS.get(mutant)
    measured = sites.round_trip_ms(*sites.all[:2])
    checks = [judge.distance(measured, drill.round_trip_ms)]
    with ExitStack() as stack:
        if defect:
            stack.enter_context(service_mutant.installed(cluster, defect))
            cluster.repair()
        stack.callback(_heal, cluster.hosts)
        primary = sites.ready().name
        if defect and defect.statement:
            cluster.hosts.sql(primary, defect.statement)
        try:
            for found in drill.cases[case](Stage(sites, directory, stack)):
                checks.append(found)
        except RUN_ERRORS as error:
            checks.append(trouble(f"{type(error).__name__}: {error}"))
    return checks, {"round_trip_ms": measured}


def _heal(hosts: Hosts) -> None:
    """Undo the faults of these drills, also those of a killed run."""
    for fault in places.FAULTS:
        hosts.heal(None, fault.name)
