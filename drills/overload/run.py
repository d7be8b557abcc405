"""Run a drill at full load. The load lasts until the cluster is whole again."""

from __future__ import annotations

import contextlib
import functools
import time
from collections.abc import Callable, Sequence
from typing import Any

from drills.core.checks import Check, check
from drills.core.rounds import run_case, write_report
from drills.core.service_mutant import Mutant, installed
from drills.overload import crash, operations
from drills.overload.stage import WITHIN, Stage
from drills.unattended.run import check_rows
from drills.unattended.stage import wait_until_healthy
from harness import keeper, manager, sysbench
from harness.cluster import Cluster
from harness.manager import APPLICATION_HOST, Manager
from harness.writer import PROBE, Writer

CRASH, DURING = "overload_crash", "crash_during_operation"
DRILLS = {
    CRASH: ("The primary fails while it commits faster than its replicas apply", crash.CASES),
    DURING: ("The primary crashes at full load during another operation", operations.CASES),
}
MUTANTS = {
    "no_flow_control": Mutant(CRASH, "outage", keeper.UNIT, "flow_control/plan.py", "min(delay, ceiling)", "0.0"),
    "keeps_the_lock": Mutant(
        DURING, "outage", manager.UNIT, "failover/switchover.py", "poll_primary(), poll_primary)", "poll_primary())"
    ),
}
TITLES = {
    "outage": "Writes resume in time",
    "proven": "The promotion is proven",
    "lease": "Flow control does not cost the lease",
    "released": "Commits are not delayed in vain",
    "reported": "The status warns of a slow failover",
    "rejoined": "The old primary is rewound if possible, and cloned otherwise",
    "whole": "The cluster is whole again without an operator",
    "rows": "Every acknowledged row is on every server",
    "round": "The round ran to completion",
}


def mutants_of(drill: str) -> list[str]:
    return [name for name, mutant in MUTANTS.items() if mutant.drill == drill]


def _round(
    cluster: Cluster, load: sysbench.FullLoad, name: str, case: Callable[[Stage], list[Check]]
) -> tuple[list[Check], dict[str, Any]]:
    cluster.repair()
    old, watching = cluster.primary(), Manager(cluster)
    sysbench.wait_applied(cluster.access, old.name)
    watching.ready(old.name)
    known = [each["id"] for each in watching.history()]
    writer = Writer(cluster.access, prefix=cluster.hosts.network_of(APPLICATION_HOST), load=PROBE)
    try:
        with writer, load.running(cluster.access.write_endpoint, name if name in sysbench.WORKLOADS else "insert"):
            writer.wait(old.server_uuid, 20, WITHIN)
            checks = case(Stage(cluster, watching, writer, old, known))
            if not all(each["holds"] for each in checks):
                return checks, {}
            checks.append(check("whole", [], f"after {wait_until_healthy(cluster, WITHIN, every=3):.0f} s more"))
    finally:
        cluster.hosts.heal()
    sysbench.wait_applied(cluster.access, cluster.primary().name)
    return [*checks, *check_rows(cluster, writer)["checks"]], {}


def run(cluster: Cluster, drill: str, names: Sequence[str], mutant: str) -> int:
    """Run the drill and return the exit status: 0 if all checks pass."""
    manager.expect_deployed(cluster)
    description, cases = DRILLS[drill]
    primary, began_at = cluster.primary(), time.time()
    asked = names or list(cases)[: 1 if mutant else None]
    with (
        installed(cluster, MUTANTS[mutant]) if mutant else contextlib.nullcontext(),
        sysbench.full_load(cluster.hosts, primary.name, cluster.access.write_endpoint, ("insert", "hot_rows")) as load,
    ):
        rounds = [run_case(name, functools.partial(_round, cluster, load, name, cases[name]), TITLES) for name in asked]
    about = {"scenario": drill, "description": description, "all_cases": list(cases), "mutant": mutant}
    return write_report(rounds, TITLES, server_version=primary.version, began_at=began_at, **about)
