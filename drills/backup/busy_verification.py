"""Restore verification while sysbench writes at half of the rate that the cluster sustains."""

from __future__ import annotations

import json
import time
from collections.abc import Callable

from drills.backup import judge
from drills.backup.drill_options import DrillOptions, Outcome
from drills.core.checks import check
from harness import access, sysbench
from harness.archive import CONFIGURATION, COPIES, Archive
from harness.backup_host import HOST, schedules
from harness.cluster import Cluster
from harness.progress import log_progress

Case = Callable[[Cluster, DrillOptions], Outcome]

_WORKLOAD, _CLIENTS = "write_only", 32
_ROWS_READ = """SELECT COALESCE(SUM(SUM_ROWS_EXAMINED), 0)
    FROM performance_schema.events_statements_summary_by_user_by_event_name WHERE USER = 'lossless_backup'"""


def at_half_load(case: Case) -> Case:
    def run(cluster: Cluster, options: DrillOptions) -> Outcome:
        primary, endpoint = cluster.primary().name, cluster.access.write_endpoint
        with sysbench.full_load(cluster.hosts, primary, endpoint, [_WORKLOAD]) as load:
            rate = round(sysbench.sustainable_rate(load, cluster.access, primary, _WORKLOAD) / 2)
            log_progress(f"half of the sustainable rate: {rate} transactions a second")
            before, began = len(cluster.primary().executed), time.monotonic()
            with load.running(endpoint, _WORKLOAD, _CLIENTS, rate):
                checks, facts = case(cluster, options)
                reached = round((len(cluster.primary().executed) - before) / (time.monotonic() - began))
        said = f"{reached} of {rate} transactions a second"
        return [*checks, check("busy", [said] if reached < 0.9 * rate else [], said)], {**facts, "rate": reached}

    return run


def over_several_nights(cluster: Cluster, _options: DrillOptions) -> Outcome:
    """The comparison with a replica uses up its time budget, and continues although there is a newer backup."""
    hosts, primary = cluster.hosts, cluster.primary().name
    archive, fulls = Archive(hosts, HOST), schedules(hosts)
    settings = {
        "backup_verification_compare_with": "replica",
        "backup_verification_limits": {"within": 1, "max_threads_running": 200},
        "backup_verification_include": [sysbench.SCHEMA],
    }
    access.play("lossless.mysql_ha.backup", backup_fulls=fulls, **settings)
    try:
        before = int(hosts.sql(primary, _ROWS_READ))
        first = archive.run_schedule(lambda: None, 1800)
        # A larger budget keeps the checkpoint.
        hosts.run(
            HOST, "sed", "-i", "-E", 's/"within": [0-9.]+/"within": 900/', f"{CONFIGURATION}/backup/verification.json"
        )
        second = archive.run_schedule(lambda: None, 1800)
        compared = json.loads(hosts.run(HOST, "sh", "-c", f"cat {COPIES}/reports/*-restored.json"))
        read = int(hosts.sql(primary, _ROWS_READ)) - before
    finally:
        access.play("lossless.mysql_ha.backup", backup_fulls=fulls)
    found = first.get("verdict"), second.get("backup"), compared["resumed"]
    is_spared = second.get("compared_with") != primary and read < second.get("rows_compared", 0) / 2
    said = f"{read} rows were read there; compared with {second.get('compared_with')}"
    return [
        check(
            "continued",
            [] if found == ("unfinished", first.get("backup"), True) else [str(found)],
            f"after {first.get('rows_compared')} rows",
        ),
        judge.restored("clone", second, ""),
        check("spared", [] if is_spared else [said], said),
    ], {}
