"""The witness drills: deploy each layout, run the case under load, check the rows, and remove the witnesses."""

from __future__ import annotations

import dataclasses
import functools
import shutil
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from drills.core.checks import Check
from drills.core.rounds import run_case, write_report
from drills.ledger import check_ledger
from drills.paths import REPORTS
from drills.unattended.judge import rows
from drills.witness import cases, disk_full, torn
from drills.witness.stage import Options, Stage
from harness import manager, witnesses
from harness.access import Endpoint
from harness.cluster import Cluster
from harness.progress import log_progress
from harness.witnesses import HOST, SIDECAR
from harness.writer import Writer

CUTS = 30
LOAD = {"read_timeout": 10.0}


@dataclasses.dataclass(frozen=True)
class Drill:
    """``direct``: the writer connects to the primary, because the VIP is released while nothing acknowledges."""

    description: str
    case: Callable[[Stage], list[Check]]
    layouts: tuple[str, ...] = (HOST, SIDECAR)
    mutants: tuple[str, ...] = ()
    direct: bool = False


DRILLS = {
    "witness_only_has_it": Drill("The primary dies while only witnesses have its last commits", cases.only_has_it),
    "witness_lost": Drill("A witness dies, then the primary; later a witness loses its files", cases.lost),
    "witness_disk_full": Drill("The disks of the witnesses fill up, and are freed", disk_full.disk_full, direct=True),
    "witness_torn": Drill("Power cuts on a witness that alone acknowledges", torn.torn, (HOST,), torn.MUTANTS, True),
}


def run(cluster: Cluster, name: str, layouts: Sequence[str], cuts: int, seed: int, mutant: str = "") -> int:
    """Run a drill and return the exit status: 0 if all checks pass.

    :raises HarnessError: no manager is deployed.
    """
    drill, began_at, version = DRILLS[name], time.time(), cluster.primary().version
    manager.expect_deployed(cluster)
    shutil.rmtree(REPORTS / name, ignore_errors=True)
    log_progress(f"{name}: seed {seed}")
    one = functools.partial(_case, cluster, drill, Options(cuts, seed, mutant))
    rounds = [
        run_case(layout, functools.partial(one, layout, REPORTS / name / layout), cases.TITLES)
        for layout in layouts or drill.layouts
    ]
    return write_report(
        rounds,
        cases.TITLES,
        scenario=name,
        description=drill.description,
        all_cases=list(drill.layouts),
        mutant=mutant,
        server_version=version,
        began_at=began_at,
    )


def _case(
    lab: Cluster, drill: Drill, options: Options, layout: str, directory: Path
) -> tuple[list[Check], dict[str, Any]]:
    with witnesses.deployed(lab, layout, directory / "playbooks") as (cluster, playbooks):
        reach, primary = cluster.access, cluster.primary().name
        direct = next(Endpoint(m.host, m.replication_port) for m in reach.members if m.name == primary)
        writer = Writer(reach, directory, load=LOAD, endpoint=direct if drill.direct else None)
        stage = Stage(cluster, writer, playbooks, layout, options)
        stage.manager.ready(primary)
        with writer:
            stage.write(50)
            checks = drill.case(stage)
        found = check_ledger(reach, cluster.primary().name, writer)
    return [*checks, rows(found)], dict(found["counts"])
