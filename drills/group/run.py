"""Run the InnoDB Cluster drills and write their reports."""

from __future__ import annotations

import functools
import shutil
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import status

from drills.core.checks import Check
from drills.core.rounds import run_case, write_report
from drills.group import cases, gray, judge, overload
from drills.ledger import check_ledger
from drills.paths import REPORTS
from harness import innodb_cluster
from harness.cluster import Cluster
from harness.hosts import KILLED, Hosts
from harness.innodb_cluster import ROUTER, InnoDBCluster

MIGRATION = "migrate_to_cluster"
DRILLS: Mapping[str, tuple[str, Mapping[str, cases.Case]]] = {
    "cluster_primary_crash": (
        "The primary of an InnoDB Cluster is killed, suspended or partitioned, and rejoins automatically",
        {"kill": cases.of_the_primary(KILLED), **{name: cases.of_the_primary(name) for name in ("hang", "isolate")}},
    ),
    "cluster_majority_loss": (
        "Without quorum, writes block until the lost members can be read or an operator accepts data loss",
        {"comes_back": cases.majority_comes_back, "given_up": cases.majority_given_up},
    ),
    "cluster_complete_outage": (
        "All members are down, and the group restarts from the member that has every transaction",
        {"complete_outage": cases.complete_outage},
    ),
    "cluster_members": (
        "A member with a slow link, a rolling restart, and a clone",
        {"slow_link": cases.slow_link, "rolling_restart": cases.rolling_restart, "cloned": cases.cloned},
    ),
    "cluster_overload": (
        "Flow control bounds the secondaries' backlog at full load, and ends with the group service",
        {"crash": overload.crash, "service_killed": overload.service_killed},
    ),
    gray.NAME: (gray.DESCRIPTION, gray.CASES),
    "multi_primary_conflict": (
        "Two primaries change one row, and the balances stay correct",
        {"conflict": cases.conflict},
    ),
    "router_restart": ("Router is killed, and probed without a login", {"killed": cases.router_killed}),
    MIGRATION: (
        "Migrate from semi-sync to an InnoDB Cluster and back; the application knows Router and the VIP",
        {"there": cases.to_the_cluster, "back": cases.to_semi_sync},
    ),
}
MUTANTS: Mapping[str, Mapping[str, cases.Case]] = {
    "cluster_complete_outage": {"by_name": cases.started_by_name},
    gray.NAME: {"ignores_locks": gray.ignores_locks},
}


def run(scenario: str, asked: Sequence[str], mutant: str = "") -> int:
    """Run a drill and return the exit status: 0 if all checks pass."""
    description, every = DRILLS[scenario]
    asked, began_at = asked or (["locked"] if mutant and scenario == gray.NAME else list(every)), time.time()
    cluster = _semi_sync() if scenario == MIGRATION and "there" in asked else InnoDBCluster.open()
    version = cluster.hosts.sql(cluster.access.members[0].name, "SELECT VERSION()")
    rounds = []
    for name in asked:
        case = MUTANTS[scenario][mutant] if mutant else every[name]
        work = functools.partial(_under_load, cluster, case, REPORTS / scenario / name, scenario == MIGRATION)
        rounds.append(run_case(name, work, judge.TITLES))
    return write_report(
        rounds,
        judge.TITLES,
        scenario=scenario,
        description=description,
        all_cases=list(every),
        mutant=mutant,
        server_version=version,
        began_at=began_at,
    )


def _semi_sync() -> InnoDBCluster:
    if innodb_cluster.is_deployed(Hosts()):
        innodb_cluster.dissolve()
    before = Cluster.open()
    return InnoDBCluster(before.access, before.hosts)


def _under_load(
    cluster: InnoDBCluster, case: cases.Case, place: Path, both_ways: bool
) -> tuple[list[Check], dict[str, Any]]:
    shutil.rmtree(place, ignore_errors=True)
    place.mkdir(parents=True)
    reach = cluster.access
    ways = {"members": [ROUTER, (reach.address, 3306)]} if both_ways else {}
    try:
        with cluster.writer(place, connections=4, fresh_connections=1, **ways) as writer:
            cases.wait_for_more_writes(writer)
            checks = case(cluster, writer)
            if case is cases.to_semi_sync:
                primary = Cluster(reach, cluster.hosts).primary().name
            else:
                cluster.until(status.OK)
                primary = cluster.primary()[0]
            after = cases.wait_for_more_writes(writer)
    finally:
        cluster.hosts.heal()
    checked = check_ledger(reach, primary, writer)
    facts = {**checked["counts"], "longest_pause_ms": checked["outage"]["largest_gap_ms"]}
    return [*checks, judge.served(checked, after), judge.kept(checked)], facts
