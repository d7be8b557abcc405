"""Run the scenarios in turn, each as often as requested. The report is written after every run."""

from __future__ import annotations

import time
from collections.abc import Sequence
from typing import Any

from drills import plan, report
from drills.drivers import choose
from drills.errors import DrillError
from drills.large import MEGABYTES
from drills.paths import JOURNALS, RESULTS
from drills.run import Run, log_result
from drills.steps import HAPROXY, VIP, WRITE_PORT, Scenario
from harness import binlog_encryption
from harness.access import Access
from harness.cluster import Cluster
from harness.progress import log_progress


def features(reach: Access) -> set[str]:
    """Return the features of this cluster that a scenario may require."""
    present = {VIP: reach.address, WRITE_PORT: reach.write_ports, HAPROXY: reach.haproxy_writer}
    return {what for what, configured in present.items() if configured}


def _verify_encryption(cluster: Cluster) -> None:
    if count := binlog_encryption.require_if_configured(cluster):
        log_progress(f"the newest logs of every server and sidecar are encrypted ({count} files)")


def run(
    cluster: Cluster,
    scenarios: Sequence[Scenario],
    repeat: int,
    seed: int,
    wanted: str,
    run_seed: int | None = None,
    megabytes: int = MEGABYTES,
    workload: str = "",
) -> int:
    """Run the matrix and return the exit status: 0 if there was no violation. ``workload``: of sysbench."""
    present = features(cluster.access)
    skipped = {one.name: reason for one in scenarios if (reason := one.does_not_apply(present))}
    scenarios = [one for one in scenarios if one.name not in skipped]
    for name, reason in skipped.items():
        log_progress(f"{name}: does not apply; {reason}")
    if not scenarios:
        raise DrillError(
            "no scenario applies to this cluster; LAB_ROUTED and LAB_HAPROXY choose another (lab/README.md)"
        )
    RESULTS.mkdir(parents=True, exist_ok=True)
    driver = choose(wanted, cluster, RESULTS, JOURNALS)
    version = cluster.primary().version
    log_progress(f"{len(scenarios)} scenarios, {repeat} time(s) each; seed {seed}; driver {driver.name}")
    _verify_encryption(cluster)
    results: list[dict[str, Any]] = []
    began_at = time.time()
    for number in range(repeat):
        for scenario in scenarios:
            one_seed = plan.seed_of(seed, scenario.name, number) if run_seed is None else run_seed
            drawn = plan.draw(scenario, one_seed, driver=driver.name, number=number, runs=repeat)
            directory = RESULTS / f"{scenario.name}-{number + 1}"
            found = Run(cluster, driver, drawn, directory, megabytes, workload=workload).go()
            log_result(
                found,
                again=f"make drills SCENARIO={scenario.name} RUN_SEED={one_seed}"
                + f" LOAD={workload}" * bool(workload),
            )
            results.append(found)
            found_so_far = report.document(
                results,
                seed=seed,
                driver=driver.name,
                repeat=repeat,
                server_version=version,
                began_at=began_at,
                ended_at=time.time(),
                not_applicable=skipped,
            )
            report.write(found_so_far, RESULTS)
            if found["violations"]:
                # The evidence is kept; the next run starts from a healthy cluster.
                cluster.hosts.heal()
                cluster.repair()
            _verify_encryption(cluster)
    failed = sum(bool(found["violations"]) for found in results)
    log_progress(
        f"{len(results) - failed} of {len(results)} runs passed; did not apply: {', '.join(skipped) or 'none'}"
    )
    log_progress(f"written: {RESULTS / 'report.json'} and report.html")
    return 1 if failed else 0
