"""Run the backup and restore drills and write their reports."""

from __future__ import annotations

import contextlib
import functools
import shutil
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass

from drills.backup import (
    broken,
    broken_restore,
    drop_schema,
    judge,
    methods,
    point_in_time,
    restores,
    stream,
    table_recovery,
)
from drills.backup.busy_verification import at_half_load, over_several_nights
from drills.backup.drill_options import DrillOptions, Outcome
from drills.core.rounds import run_case, write_report
from drills.paths import REPORTS
from harness.backup_host import deploy
from harness.cluster import Cluster
from harness.progress import log_progress
from harness.writer import Writer

CUTS = 500
LOAD = {"connections": 8, "fresh_connections": 0, "pause_ms": 2}

Case = Callable[[Cluster, DrillOptions], Outcome]


@dataclass(frozen=True)
class Drill:
    """A backup drill. ``under_load``: the lab's writer runs. ``by_role``: it needs the role ``backup`` deployed."""

    description: str
    cases: Mapping[str, Case]
    mutants: Collection[str]
    under_load: bool = True
    by_role: bool = True


DRILLS: Mapping[str, Drill] = {
    "stream_torn": Drill(
        "The connection is interrupted repeatedly and the binlog archiver is killed; nothing is lost",
        {"stream_torn": lambda cluster, options: stream.over(cluster, options, options.cuts, stream.torn)},
        broken.MUTANTS,
        by_role=False,
    ),
    "stream_gap": Drill(
        "Binlogs purged on the source are reported as a gap, and the archiver continues",
        {"stream_gap": lambda cluster, options: stream.over(cluster, options, 0, stream.gap)},
        broken.MUTANTS,
        by_role=False,
    ),
    "backup_methods": Drill(
        "Each backup method: taken, killed at a random time, taken again, listed",
        {"backup_methods": methods.each},
        methods.MUTANTS,
    ),
    "drop_table": Drill(
        "A table is dropped under load, the DROP is found in the archived binlog, and every row is restored",
        {"drop_table": restores.drop_table},
        (restores.TOO_LATE,),
    ),
    "restore_verification": Drill(
        "The backup of each method is restored, replicates from the busy cluster, and is compared",
        {"restore_verification": at_half_load(restores.verification), "time_budget": at_half_load(over_several_nights)},
        (restores.CHANGED_BEHIND,),
        under_load=False,
    ),
    "table_recovery": Drill(
        "Rows are deleted, then the table is dropped: every row is recovered each time",
        {"table_recovery": table_recovery.recover},
        table_recovery.MUTANTS,
    ),
    "drop_schema": Drill(
        "A schema is dropped under load, and recovered with its rows, routines, views, triggers, events and grants",
        {"drop_schema": drop_schema.recover},
        drop_schema.MUTANTS,
    ),
    "point_in_time": Drill(
        "Whatever happened between backup and target, the restore is exact or is refused",
        point_in_time.CASES,
        broken_restore.MUTANTS,
        under_load=False,
        by_role=False,
    ),
}


def run(cluster: Cluster, scenario: str, cases: Sequence[str], cuts: int, seed: int, mutant: str = "") -> int:
    """Run a drill and return the exit status: 0 if all checks pass.

    :param cases: if empty, all cases, or the one that must detect the mutant.
    """
    drill, place = DRILLS[scenario], REPORTS / scenario
    cases = cases or ([broken_restore.MUTANTS[mutant].case] if mutant in broken_restore.MUTANTS else list(drill.cases))
    shutil.rmtree(place, ignore_errors=True)
    (place / "writer").mkdir(parents=True)
    version, began_at = cluster.primary().version, time.time()
    log_progress(f"{scenario}: seed {seed}")
    if drill.by_role:
        deploy(cluster.hosts)
    with Writer(cluster.access, place / "writer", load=LOAD) if drill.under_load else contextlib.nullcontext():
        options = DrillOptions(place, cuts, seed, mutant)
        rounds = [
            run_case(name, functools.partial(drill.cases[name], cluster, options), judge.TITLES) for name in cases
        ]
    return write_report(
        rounds,
        judge.TITLES,
        scenario=scenario,
        description=drill.description,
        all_cases=list(drill.cases),
        settings={"seed": seed},
        mutant=mutant,
        server_version=version,
        began_at=began_at,
    )
