"""One incident for each section of the runbook. The manager is paused where it would otherwise act by itself."""

from __future__ import annotations

import concurrent.futures
import contextlib
import re
import time
from collections.abc import Callable, Iterator
from functools import partial

from drills import large_client
from drills.core.checks import Check
from drills.runbook.incident import Incident
from drills.standby.stage import eventually, expect
from drills.withdrawal import incident as false_proof
from harness import archive, keeper, manager
from harness.backup_host import HOST as BACKUP_HOST
from harness.manager import CONTROL_HOST
from lab.process import wait_until

Case = Callable[[Incident], Iterator[Check]]
_BEYOND_WRITE_STALL = 15.0
"""Seconds after which the manager would have moved a primary that admits no clients."""
_BACKUPS_POLLED = 120.0
"""Seconds within which the manager has read the backup host's catalogue again."""
_LARGE_TRANSACTION = f"""SET SESSION binlog_transaction_compression = OFF;
    INSERT INTO {large_client.TABLE} WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 900)
    SELECT UUID(), i, REPEAT(RANDOM_BYTES(1024), 16) FROM n; COMMIT"""


def primary_dead(it: Incident) -> Iterator[Check]:
    it.manager.pause()
    yield it.shows("The manager is paused")
    it.inject(it.primary, "mysqld_kill_no_restart")
    yield it.shows("Emergency failover")
    it.follow("Emergency failover", 1, 2, 3)
    yield it.writes()
    it.follow("The old primary is back", 1, server=it.primary)
    it.follow("The manager is paused", 1)
    yield expect("resolved", not it.manager.status()["paused"], "the pause has ended")


def failover_refused(it: Incident) -> Iterator[Check]:
    it.inject(it.replicas[0], "mysqld_stop")
    yield it.shows("No failover is possible")
    it.follow("No failover is possible", 1)
    it.inject(it.primary, "mysqld_kill_no_restart")
    yield it.shows("A failover was refused")
    it.follow("A failover was refused", 1)
    it.follow("A failover was refused", 2, on=it.replicas[0])
    yield it.writes()
    it.faults.close()
    yield from _acknowledge(it)


def _acknowledge(it: Incident) -> Iterator[Check]:
    yield eventually("whole", partial(it.stage.not_whole, it.stage.servers.names))
    yield it.shows("A failover is not acknowledged")
    for recovery in re.findall(r"mysql-ha ack (\S+)", it.status()):
        it.follow("A failover is not acknowledged", 1, 2, id=recovery)
    yield it.is_ok()


def replicas_stopped(it: Incident) -> Iterator[Check]:
    for name in it.replicas:
        it.inject(name, "mysqld_stop")
    yield it.shows("Writes are blocked")
    it.follow("Writes are blocked", 1, on=it.replicas[0])
    yield it.writes()


def read_lock(it: Incident) -> Iterator[Check]:
    it.inject(it.primary, "applier_held")
    yield it.shows("Clients cannot commit")
    yield eventually("headline", lambda: [] if "KILL" in it.status() else ["the status names no session"], 30.0)
    for session in re.findall(r"KILL (\d+)", it.status())[:1]:
        it.follow("Clients cannot commit", 1, on=it.primary, id=session)
    yield it.writes()


def read_only(it: Incident) -> Iterator[Check]:
    it.hosts.sql(it.primary, "SET GLOBAL super_read_only = ON")
    yield it.shows("The primary is read-only")
    it.follow("The primary is read-only", 2, 1, on=it.primary)
    yield it.writes()


def keeper_stopped(it: Incident) -> Iterator[Check]:
    it.manager.pause()
    it.inject(it.primary, "keeper_killed")
    it.hosts.run(it.primary, "systemctl", "stop", keeper.UNIT)
    yield it.shows("Clients cannot reach the primary")
    it.follow("Clients cannot reach the primary", 1, 2, on=it.primary)
    yield it.writes()


def _replace_primary(it: Incident, *, fault: str, heading: str) -> Iterator[Check]:
    it.manager.pause()
    it.inject(it.primary, fault)
    yield it.shows(heading)
    it.follow(heading, 1)
    yield it.writes()


def schema_damaged(it: Incident) -> Iterator[Check]:
    it.hosts.sql(it.primary, "DROP TABLE lossless_ha.heartbeat")
    yield it.shows("A dump or statement has damaged the schema")
    it.follow("A dump or statement has damaged the schema", 1)
    yield it.writes()


def semi_sync_off(it: Incident) -> Iterator[Check]:
    it.inject(it.primary, "semi_sync_off")
    time.sleep(_BEYOND_WRITE_STALL)
    yield it.shows("Commits are at risk")
    it.follow("Commits are at risk", 1)
    yield it.writes()
    yield it.is_ok()
    yield it.primary_stays()


def out_of_service(it: Incident) -> Iterator[Check]:
    name = it.replicas[0]
    it.manager.ask("member", "take-out", it.stage.cluster.access.cluster, name)
    yield it.shows("A member is out of service")
    it.follow("A member is out of service", 1, server=name)


def manager_cut_off(it: Incident) -> Iterator[Check]:
    it.inject(it.primary, "cut", peer=CONTROL_HOST)
    yield it.shows("The manager cannot reach the primary")
    yield it.writes()


def manager_down(it: Incident) -> Iterator[Check]:
    it.hosts.run(CONTROL_HOST, "systemctl", "stop", manager.UNIT)
    yield it.prints("The manager is down")
    it.follow("The manager is down", 1, 2)
    yield it.is_ok()


def large_transaction(it: Incident) -> Iterator[Check]:
    """Slow disks on the replicas make a few megabytes take as long as gigabytes otherwise would."""
    it.hosts.sql(it.primary, large_client.CREATE)
    with concurrent.futures.ThreadPoolExecutor() as pool, contextlib.closing(it.faults):
        for name in it.replicas:
            it.inject(name, "disk_slow")
        committed = pool.submit(it.hosts.sql, it.primary, _LARGE_TRANSACTION)
        yield it.shows("Commits wait for a large transaction")
    committed.result()
    yield it.writes()
    yield it.primary_stays()
    it.hosts.sql(it.primary, f"DROP TABLE {large_client.TABLE}")


def proof_withdrawn(it: Incident) -> Iterator[Check]:
    with false_proof.staged(it.stage.cluster) as stage:
        false_proof.happen(stage, false_proof.CASES["host_dies"])
        yield it.shows("A proof was withdrawn", within=false_proof.WITHIN)
        # The advice is to wait until the old primary's host has checked it.
        given_up = re.compile(r"mysql_ha_given_up=([\w:,-]+)")
        wait_until(lambda: bool(given_up.search(it.status())), deadline=60, what="the rejoin command", hint=it.status)
        it.follow("A proof was withdrawn", 1, server=it.primary, gtids=given_up.findall(it.status())[0])
        yield from _acknowledge(it)


def no_full_backup(it: Incident) -> Iterator[Check]:
    archive.empty_repository(it.hosts, BACKUP_HOST)
    it.stage.playbooks.run("backup")
    yield it.shows("Backups need attention", within=_BACKUPS_POLLED)
    it.follow("Backups need attention", 1)
    it.follow("Backups need attention", 2, on=BACKUP_HOST)
    yield it.is_ok(within=_BACKUPS_POLLED)


CASES: dict[str, Case] = {
    **{each.__name__: each for each in (primary_dead, failover_refused, replicas_stopped, read_lock, read_only)},
    **{each.__name__: each for each in (keeper_stopped, semi_sync_off, out_of_service, manager_cut_off, manager_down)},
    "partition": partial(_replace_primary, fault="replication_cut", heading="The primary is cut off from its replicas"),
    "disk_full": partial(_replace_primary, fault="disk_full", heading="The primary's disk is full"),
    **{each.__name__: each for each in (schema_damaged, large_transaction, proof_withdrawn, no_full_backup)},
}
