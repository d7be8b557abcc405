"""A live cluster is rolled back twice under load, the second time without its primary's host."""

from __future__ import annotations

import contextlib
import dataclasses
import time
from collections.abc import Collection, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from drills.core.checks import Check
from drills.disaster import judge
from drills.disaster.application import Load
from drills.disaster.judge import Sighting
from drills.disaster.stage import RESTORE, Stage, attempt, settled
from drills.unattended.stage import GONE
from harness.access import Endpoint
from harness.probe import mysql_responds
from harness.progress import log_progress
from lab.errors import LabError

_WATCH_SECONDS = 45.0
"""How long the returning host is observed after its boot: enough for crash recovery and an attempt to rejoin."""
_STATE = (
    "SELECT @@read_only, (SELECT COUNT(*) FROM performance_schema.replication_connection_status"
    " WHERE SERVICE_STATE = 'ON')"
)


def twice(stage: Stage) -> Iterator[Check]:
    servers = stage.servers
    with stage.load() as load:
        stage.prepare(load)
        first = servers.uuids()
        target, discarded_second = stage.moment(load), stage.moment(load)
        yield _unconfirmed(stage, target, first)

        report = stage.restore(**_confirmed(stage, target)).report
        yield judge.reported(report, stage.name, stage.archive.full_backups())
        yield stage.serves(load, first)
        second = servers.uuids()
        trunk = judge.history(first.values(), target)
        yield stage.has_rows("exact", load, trunk | judge.history(second.values()))
        yield from stage.restored(servers, first)
        timelines = report["restore"]["parent"], report["restore"]["timeline"]

        target, lost = stage.moment(load), servers.primary()
        log_progress(f"stopping the host of the primary {lost}")
        stage.hosts.inject(lost, GONE)
        load.wait(without=[second[lost]])
        report = stage.restore(**_confirmed(stage, target), mysql_ha_restore_lost=lost).report
        yield judge.reported(report, stage.name, stage.archive.full_backups(), parent=timelines[1])
        yield stage.serves(load, second)
        survivors = dataclasses.replace(servers, names=[name for name in servers.names if name != lost])
        third = survivors.uuids()
        kept = trunk | judge.history(second.values(), target) | judge.history(third.values())
        yield stage.has_rows("exact", load, kept, survivors)
        yield from stage.restored(survivors, second)

        yield _returns(stage, load, lost, second[lost], third.values())
        yield stage.archives(survivors)
        yield attempt("readded", lambda: _add_again(stage, lost))
        yield attempt("identities", lambda: judge.identities(second.values(), servers.uuids()))
        yield stage.has_rows("readded", load, kept)
        yield stage.is_monitored(servers)

    whole_first, whole_second = judge.history(first.values()), trunk | judge.history(second.values())
    yield stage.copy_has_rows("discarded", load, whole_first, mysql_ha_restore_timeline=timelines[0])
    yield stage.copy_has_rows("discarded", load, whole_second, mysql_ha_restore_timeline=timelines[1])
    yield stage.copy_has_rows(
        "discarded",
        load,
        judge.history(first.values(), discarded_second),
        mysql_ha_restore_until=judge.format_time(discarded_second),
    )


def _confirmed(stage: Stage, target: float) -> dict[str, Any]:
    return {"mysql_ha_restore_until": judge.format_time(target), "mysql_ha_restore_confirm": stage.name}


def _unconfirmed(stage: Stage, target: float, uuids: Mapping[str, str]) -> Check:
    configuration, repository, primary = stage.configuration(), stage.archive.files(), stage.servers.primary()
    done = stage.playbooks.attempt(RESTORE, mysql_ha_restore_until=judge.format_time(target))
    changes = [
        *judge.changes(uuids, stage.servers.uuids()),
        *judge.changes(configuration, stage.configuration()),
        *judge.repository_changes(repository, stage.archive.files()),
        *stage.servers.problems(),
        *judge.manager_problems(stage.manager().status(), uuids[primary]),
    ]
    return judge.refused("unconfirmed", done.status, done.output, "restore_unconfirmed", changes)


def _returns(stage: Stage, load: Load, name: str, uuid: str, new: Collection[str]) -> Check:
    """Boot the lost host, and observe it from the moment that it runs."""
    log_progress(f"booting {name}")
    began, sightings = time.time(), []
    with ThreadPoolExecutor(1) as pool:
        booting, ends = pool.submit(stage.hosts.heal, name, GONE), time.monotonic() + _WATCH_SECONDS
        while time.monotonic() < ends:
            if not booting.done():
                ends = time.monotonic() + _WATCH_SECONDS
            with contextlib.suppress(LabError):
                sightings.append(_observe(stage, name))
            time.sleep(0.2)
        booting.result()
    foreign = []
    # A server that stays down has replicated nothing.
    with contextlib.suppress(LabError):
        foreign = [each for each in stage.servers.executed(name).split(",") if each.partition(":")[0] in new]
    writes = [each for each in load.acknowledged(began) if each.server_uuid == uuid]
    return judge.fenced(sightings, len(writes), ",".join(foreign))


def _observe(stage: Stage, name: str) -> Sighting:
    """:raises LabError: the host does not run yet."""
    reach = stage.cluster.access
    holds_vip, port = reach.address in stage.servers.addresses(name), reach.write_ports.get(name, 0)
    port_open = bool(port) and mysql_responds(Endpoint(str(stage.hosts.lab.where.host(name)), port), within=0.3)
    try:
        ((read_only, receivers),) = stage.servers.rows(name, _STATE)
    except LabError:
        return Sighting(holds_vip, port_open)
    return Sighting(holds_vip, port_open, read_only == "0", receivers != "0")


def _add_again(stage: Stage, name: str) -> Check:
    stage.playbooks.run("add_replica", mysql_ha_new=name, mysql_ha_expendable=name)
    return settled("readded", stage.servers.problems, f"{name} replicates and acknowledges")
