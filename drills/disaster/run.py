"""Run the disaster recovery drills and write their reports."""

from __future__ import annotations

import functools
import shutil
import time
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from drills.core.checks import Check, trouble
from drills.core.drill import GROUP_CASE
from drills.core.rounds import run_case, write_report
from drills.disaster import history, judge, offsite, rollback, staging, survivors, total_loss
from drills.disaster.mutants import MUTANTS
from drills.disaster.stage import ERRORS, Stage
from drills.paths import REPORTS
from harness import access, innodb_cluster, manager
from harness.cluster import Cluster
from harness.hosts import Hosts
from harness.innodb_cluster import InnoDBCluster
from harness.progress import log_progress

Case = Callable[[Stage], Iterator[Check]]


class Drill(NamedTuple):
    """Only the first case runs by default, because each takes many minutes."""

    description: str
    cases: Mapping[str, Case]


DRILLS: Mapping[str, Drill] = {
    "total_loss": Drill(
        "All data directories are wiped under load, and one command restores a serving cluster",
        {
            "wiped": total_loss.wiped,
            "killed": total_loss.killed,
            "survivors": survivors.survivors,
            GROUP_CASE: total_loss.wiped,
        },
    ),
    "total_loss_offsite": Drill(
        "The backup host is lost too, and the cluster is restored from the off-site copy",
        {"site_lost": offsite.site_lost},
    ),
    "offsite_history": Drill(
        "A moment that local retention has dropped is restored from the off-site copy",
        {"restored": history.restored, "rolled_back": history.rolled_back},
    ),
    "rollback": Drill(
        "A live cluster is rolled back twice, and each discarded timeline stays restorable", {"twice": rollback.twice}
    ),
    "staging_copy": Drill("Production is copied as another cluster, which cannot reach it", {"copied": staging.copied}),
}


def mutants_of(scenario: str) -> list[str]:
    return [name for name, mutant in MUTANTS.items() if mutant.drill == scenario]


def run(scenario: str, cases: Sequence[str], seed: int, mutant: str = "") -> int:
    """Run a drill and return the exit status: 0 if all checks pass."""
    return run_drill(scenario, DRILLS[scenario], cases, seed, mutant=mutant, titles=judge.TITLES)


def run_drill(
    scenario: str, drill: Drill, cases: Sequence[str], seed: int, *, mutant: str, titles: Mapping[str, str]
) -> int:
    """Like ``run``, for any drill whose cases take a ``Stage``."""
    began_at = time.time()
    asked, rounds, version = list(cases or list(drill.cases)[:1]), [], ""
    log_progress(f"{scenario}: seed {seed}")
    for name in asked:
        directory = REPORTS / scenario / (mutant or name)
        shutil.rmtree(directory, ignore_errors=True)
        stage = Stage(InnoDBCluster.open() if name == GROUP_CASE else _semi_sync(), directory, seed, mutant)
        version = stage.hosts.sql(stage.servers.primary(), "SELECT VERSION()")
        rounds.append(run_case(name, functools.partial(_round, stage, drill.cases[name]), titles))
        if any(each["name"] == "round" for each in rounds[-1]["checks"]):
            break  # the next case would not start from a healthy cluster
    return write_report(
        rounds,
        titles,
        scenario=scenario,
        description=drill.description,
        asked=asked,
        all_cases=list(drill.cases),
        settings={"seed": seed},
        mutant=mutant,
        server_version=version,
        began_at=began_at,
    )


def _semi_sync() -> Cluster:
    """Return the lab as a semi-sync cluster whose manager is ready to fail over."""
    if innodb_cluster.is_deployed(Hosts()):
        innodb_cluster.dissolve()
    cluster = Cluster.open()
    if not manager.deployed(cluster):
        access.play("lossless.mysql_ha.manager")
    manager.Manager(cluster, by="drills").ready(cluster.primary().name)
    return cluster


def _round(stage: Stage, case: Case) -> tuple[list[Check], dict[str, Any]]:
    """Run a case and clean up. After an error nothing is removed: the only copy of the data may be among it."""
    checks: list[Check] = []
    try:
        checks_of(case(stage), MUTANTS[stage.mutant].check if stage.mutant else "", checks)
        stage.cluster.repair()
        for cleanup in reversed(stage.cleanups):
            cleanup()
        if not stage.servers.group:
            stage.manager().ready(stage.servers.primary())
    except ERRORS as error:
        checks.append(trouble(f"{type(error).__name__}: {error}"))
        log_progress(f"the lab is left for inspection; repeat the last playbook in {stage.directory}, or make lab-down")
    return checks, stage.facts


def checks_of(steps: Iterator[Check], last: str, checks: list[Check]) -> None:
    """Append each check as it is made, so that an error loses none. Stop when the check named ``last`` fails."""
    try:
        for found in steps:
            checks.append(found)
            log_progress(f"{'ok  ' if found['holds'] else 'FAIL'} {found['name']}: {found['said']}")
            if found["name"] == last and not found["holds"]:
                return
    finally:
        if isinstance(steps, Generator):
            steps.close()
