"""One scenario of the fault matrix as a drill: the manager fails over, and the cluster is healthy afterwards."""

from __future__ import annotations

import json
import random
import shutil
import sys

from drills import plan
from drills.drivers import BY, choose
from drills.paths import JOURNALS, REPORTS, RESULTS
from drills.run import Mutant, Run, log_result
from drills.scenarios import BY_NAME
from drills.steps import MANAGER
from harness.cluster import Cluster
from harness.manager import Manager
from harness.progress import log_progress


def run(cluster: Cluster, name: str, seed: int, mutant: str = "", defect: Mutant | None = None) -> int:
    """Run a scenario and return the exit status: 0 if there was no violation and the cluster is healthy again."""
    RESULTS.mkdir(parents=True, exist_ok=True)
    driver = choose(MANAGER, cluster, RESULTS, JOURNALS)
    manager = Manager(cluster, by=BY)
    manager.ready(cluster.primary().name)
    scenario, directory = BY_NAME[name], RESULTS / f"{name}-{mutant or 1}"
    log_progress(f"{name}: {scenario.description}" + (f"; mutant {mutant}: the drill must fail" if mutant else ""))
    drawn = plan.draw(scenario, seed, driver=MANAGER)
    found = Run(cluster, driver, drawn, directory, mutant=defect).go()

    REPORTS.mkdir(parents=True, exist_ok=True)
    (REPORTS / "report.html").unlink(missing_ok=True)
    for file in directory.glob("report.*"):
        shutil.copy(file, REPORTS)
    report = json.loads((directory / "report.json").read_text())
    for finding in (*report.get("invariants", ()), *report.get("conditions", ())):
        log_progress(f"{'ok  ' if finding['holds'] else 'FAIL'} {finding['name']}: {finding['evidence']}")
    again = f"make drill SCENARIO={name} SEED={seed} MUTANT={mutant}"
    log_result(found, again=again if mutant else f"make drills SCENARIO={name} RUN_SEED={seed}")

    if found["violations"]:
        cluster.hosts.heal()
    cluster.repair()
    manager.ready(cluster.primary().name)
    log_progress("the cluster is repaired, and the manager is ready for the next failover")
    return 1 if found["violations"] else 0


if __name__ == "__main__":
    sys.exit(run(Cluster.open(), sys.argv[1], random.SystemRandom().randrange(1 << 32)))
