"""Run one of these drills."""

from __future__ import annotations

import functools
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any, NamedTuple

from drills.core.checks import Check, trouble
from drills.core.rounds import run_case, write_report
from drills.errors import RUN_ERRORS
from drills.operations import (
    certificates,
    foreign_acknowledger,
    habits,
    many_tables,
    rebuild,
    rolling_restart,
    settings_lost,
    unnoticed,
    update,
)
from drills.operations.stage import SCHEMA, Stage
from harness import manager
from harness.cluster import Cluster
from harness.paths import WORK
from harness.playbooks import Playbooks

Case = Callable[[Stage], None]


class Drill(NamedTuple):
    description: str
    functions: Sequence[Case]
    mutants: Collection[str] = ()

    @property
    def cases(self) -> dict[str, Case]:
        return {each.__name__: each for each in self.functions}


DRILLS: Mapping[str, Drill] = {
    "rebuild": Drill(
        "One replica, or every one, needs a clone",
        (
            rebuild.differing_replica,
            rebuild.all_appliers_broken,
            rebuild.writes_blocked,
            rebuild.only_the_primary_is_left,
            rebuild.only_a_replica_is_left,
        ),
        rebuild.MUTANTS,
    ),
    "certificates": Drill(
        "Certificates are renewed, the CA is replaced, and expired certificates are reissued, under load",
        (certificates.renewal_and_rollover, certificates.all_expired),
        certificates.MUTANTS,
    ),
    "rolling_restart": Drill("Every host is rebooted under load", (rolling_restart.reboot,), rolling_restart.MUTANTS),
    unnoticed.NAME: Drill(
        "A stall, an update, new passwords and a rolling restart, beside five clients without retries and a report",
        (unnoticed.maintenance,),
        unnoticed.MUTANTS,
    ),
    "many_tables": Drill(
        "Clone, deployment, failover, backup, verification and consistency check with 20,000 tables",
        (many_tables.tenants,),
    ),
    update.NAME: Drill(
        "site updates a cluster of the previous release under load", (update.under_load,), update.MUTANTS
    ),
    "settings_lost": Drill(
        "Settings are overridden, my.cnf is repointed, and an old primary takes a write without a GTID",
        (settings_lost.overridden, settings_lost.link_repointed, settings_lost.written_without_gtid),
        settings_lost.MUTANTS,
    ),
    foreign_acknowledger.NAME: Drill(
        "A CDC client acknowledges commits, and stays with the primary in a network partition",
        (foreign_acknowledger.keeps_reconnecting, foreign_acknowledger.connects_once),
        foreign_acknowledger.MUTANTS,
    ),
    "ordinary_habits": Drill(
        "Scheduled events, FLUSH on replicas, and unsuitable tables and accounts",
        (habits.events, habits.flush, habits.warnings),
    ),
}
TITLES = {
    "no_reads": "A replica that differs serves no reads",
    "not_elected": "It is not elected",
    "cloned": "The replicas have the primary's rows",
    "renewed": "The certificates are renewed without a playbook",
    "expired": "The certificates have expired",
    "reissued": "site reissues them",
    "replaced": "Only the new CA is trusted",
    "rebooted": "Every host was rebooted once, the primary last",
    "switchover": "There was one switchover and no failover",
    "events": "Scheduled events keep their status",
    "errant": "FLUSH leaves no errant transaction",
    "start_refused": "mysqld does not start with unsafe settings",
    "settings_kept": "mysqld restarts read-only, with the collection's settings",
    "successor": "Another server becomes the primary",
    "kept_out": "A server with a transaction without a GTID does not acknowledge",
    "reported": "The status warns",
    "ended": "The foreign acknowledger is ended at once",
    "reader_stays": "An ordinary binlog reader stays connected",
    "not_proven": "No failover is proven while it keeps reconnecting",
    "released": "The isolated primary gives up the VIP and the write port",
    "updated": "Every service runs this version, without a failover",
    "verified": "A verification follows the backup, and passes",
    "catalogue": "The backup host answers the manager throughout",
    "consistent": "Every table is the same on every server",
    "progress": "Long jobs show their progress and an estimate",
    "refusal": "The playbook refuses, and says what to do",
    "failover": "A lost primary gets a proven failover",
    "unnoticed": "The applications see no error, but for one harmless error per connection in a switchover",
    "pause": "Writes continued",
    "flawless": "No connection and no commit failed",
    "rows": "Every acknowledged row is on every server",
    "round": "The round ran to completion",
}


def _round(cluster: Cluster, drill: str, mutant: str, case: Case) -> tuple[list[Check], dict[str, Any]]:
    cluster.repair()
    stage = Stage(cluster, manager.Manager(cluster), Playbooks(WORK / drill), mutant)
    try:
        stage.whole()
        stage.write(f"DROP DATABASE {SCHEMA}")
        case(stage)
        stage.write(f"DROP DATABASE {SCHEMA}")
    except RUN_ERRORS as error:
        stage.checks.append(trouble(f"{type(error).__name__}: {error}"))
    return stage.checks, {}


def run(cluster: Cluster, name: str, asked: Sequence[str], mutant: str) -> int:
    """Run the drill and return the exit status: 0 if all checks pass."""
    manager.expect_deployed(cluster)
    drill, version, began_at = DRILLS[name], cluster.primary().version, time.time()
    rounds = [
        run_case(case, functools.partial(_round, cluster, name, mutant, drill.cases[case]), TITLES)
        for case in asked or list(drill.cases)[: 1 if mutant else None]
    ]
    about = {"scenario": name, "description": drill.description, "all_cases": list(drill.cases), "mutant": mutant}
    return write_report(rounds, TITLES, server_version=version, began_at=began_at, **about)
