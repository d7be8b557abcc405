# SPDX-License-Identifier: BSD-2-Clause
"""Move the writes back to the source, after a complete or an interrupted cutover. Every step can be repeated.

The source becomes writable only when it has every application write, and no member can become writable by itself. For
that the cluster's last transaction drops the schema with the membership records. The members then replicate from the
source again, ready for another cutover.
"""

from __future__ import annotations

import contextlib
import dataclasses
from typing import Any

from ..errors import HaError
from ..gtid import GtidSet
from ..recovery.model import SEEDED, Checkpoint
from ..replication import receivers, repoint, semi_sync
from ..replication.run import LOCK_WAIT
from ..server import scheduled_events
from ..server.executed import read_executed
from ..server.locks import Locks
from ..server.schema import SCHEMA
from ..server.session import Session
from ..server.state import Observation, ServerState
from ..services.fault_points import reach
from ..topology.diagnose import primary_of_record
from ..topology.observe import Members
from . import channel, fencing, review
from .cluster_writes import find_application_write
from .model import CLOSED, CUT_OVER, EVENTS, FENCED, INTERNAL, QUICKLY, STALL, WITHIN, Migration, OnProgress

UNCOMPARED = "uncompared"
"""Accepting this skips the comparison before a rollback."""


def has_begun(checkpoint: Checkpoint) -> bool:
    return bool(checkpoint.restored.get(FENCED) or checkpoint.restored.get(CUT_OVER))


def verify(migration: Migration, checkpoint: Checkpoint, on_progress: OnProgress) -> dict[str, Any]:
    """Check that a rollback would lose nothing, if the cluster takes writes. Changes nothing."""
    writable, _unreachable = fencing.writable_members(migration)
    comparison = "The rows were not compared."
    if writable and has_begun(checkpoint):
        with migration.connect() as source, migration.pool() as pool:
            cluster = _Cluster(migration, checkpoint, pool, source)
            cluster.require_reachable()
            cluster.hand_over(STALL)
            replicates = channel.exists(source)
        if not replicates:
            comparison = "The cluster has taken no application write."
        elif UNCOMPARED not in migration.accepted:
            comparison = review.compare_rows(migration, writable[0], [migration.source.name], on_progress)
    return {"changed": False, "comparison": comparison, "is_cut_over": bool(checkpoint.restored.get(CUT_OVER))}


def roll_back(migration: Migration, checkpoint: Checkpoint) -> Checkpoint:
    """Give the writes back to the source. The caller holds ``fencing.exclusive``.

    :raises HaError: ``migration_would_lose_writes``, ``migration_stalled``, ``member_does_not_answer``, ``locked``.
    """
    flags = checkpoint.restored.get(FENCED) or {"read_only": 0}
    with migration.connect() as source, migration.pool() as pool:
        if checkpoint.restored.get(CUT_OVER):
            checkpoint = _close_cluster(migration, migration.record(checkpoint, {FENCED: flags}), pool, source)
            reach("migration:closed")
        channel.detach(source)
        # With this channel, site refuses to open the members. The next run attaches one that is unreachable now.
        names = [each.name for each in migration.members]
        pool.on_each(names, lambda each: channel.attach_member(each, migration.source, migration.login), within=QUICKLY)
        fencing.unfence(source, flags)
        events = [(each[0], each[1]) for each in checkpoint.restored.get(EVENTS, ())]
        _enabled, failures = scheduled_events.enable_named(source, events, within=WITHIN)
        if failures:
            raise HaError("sql_error", "; ".join(failures), next_step="Enable them on the source, and run this again.")
    return migration.record(checkpoint, {FENCED: None, EVENTS: []})


def _close_cluster(migration: Migration, checkpoint: Checkpoint, pool: Members, source: Session) -> Checkpoint:
    reachable = list(pool.observe(within=QUICKLY).states)
    with migration.pool() as lock_pool, contextlib.ExitStack() as stack:
        locks = Locks(lock_pool, checkpoint.cluster, within=QUICKLY)
        stack.callback(locks.release)
        locks.take(reachable, len(reachable), wait=LOCK_WAIT)
        cluster = _Cluster(migration, checkpoint, pool, source)
        term = cluster.observation.term
        if checkpoint.restored.get(CLOSED) and term is None:
            fencing.unfence(source, checkpoint.restored[FENCED])
        else:
            cluster.require_reachable()
        cluster.stop_writes()
        reach("migration:stopped")
        # Replication has marked the source's events as disabled.
        events = [*checkpoint.restored.get(EVENTS, ()), *cluster.enabled_events()]
        numbers = {"term": term.term, "revision": term.revision} if term else {}
        checkpoint = migration.record(checkpoint, {EVENTS: events}, **numbers)
        locks.check()
        cluster.dissolve()
        return migration.record(checkpoint, {CUT_OVER: False, INTERNAL: str(cluster.internal)}, phase=SEEDED)


def _primary(observation: Observation) -> ServerState:
    """Return the primary, or without one the most advanced server.

    :raises HaError: ``member_does_not_answer``.
    """
    name, _uuid = primary_of_record(observation)
    servers = list(observation.database_servers.values())
    if not servers:
        raise HaError("member_does_not_answer", "no member is reachable", next_step=observation.next_step)
    return max(servers, key=lambda each: (each.name == name, len(each.executed)))


class _Cluster:
    """The reachable members. ``internal``: the transactions that are known to change no application data."""

    def __init__(self, migration: Migration, checkpoint: Checkpoint, pool: Members, source: Session) -> None:
        self._migration, self._pool, self._source = migration, pool, source
        self.observation = pool.observe(within=QUICKLY)
        self.primary = pool.session(_primary(self.observation).name)
        self.internal = GtidSet.parse(checkpoint.restored.get(INTERNAL, ""))
        self._servers = list(self.observation.database_servers.values())
        self._login = dataclasses.replace(migration.login, ca=migration.admin.ca)

    def _group_peers(self) -> list[Session]:
        """Return the other members of a dissolved group. They have no channel, and any may have been its primary."""
        names = [] if self._migration.desired else [each.name for each in self._servers]
        return [self._pool.session(name) for name in names if name != self.primary.name]

    def enabled_events(self) -> list[tuple[str, str]]:
        servers = (self.primary, *self._group_peers())
        return sorted({event for each in servers for event in scheduled_events.read_enabled(each, within=WITHIN)})

    def require_reachable(self) -> None:
        """Refuse while a database server could keep its membership record, and become the primary later."""
        silent = [each.message for name, each in self.observation.silent.items() if not self._pool.member(name).witness]
        if silent:
            next_step = "Bring it back, or remove it from the inventory and run site. Then run this playbook again."
            raise HaError("member_does_not_answer", "; ".join(silent), next_step=next_step)

    def hand_over(self, stall: float) -> GtidSet:
        """Ensure that the source has every application write so far, and return the primary's transactions."""
        if channel.exists(self._source):
            return channel.catch_up(self.primary, [self._source], stall)
        gtids = read_executed(self.primary, within=WITHIN)
        lacking = gtids - read_executed(self._source, within=WITHIN) - self.internal
        if lacking:
            member = self._pool.member(self.primary.name)
            session = Session.connect(member.name, member.host, member.replication_port, self._login, within=QUICKLY)
            with contextlib.closing(session):
                if write := find_application_write(session, lacking):
                    raise HaError(
                        "migration_would_lose_writes",
                        f"the source does not replicate from the cluster, and lacks its writes: {write}",
                        next_step="Run migrate_in with -e mysql_ha_replicate_back=true, and then this playbook.",
                    )
            self.internal |= lacking
        return gtids

    def _catch_up(self, stall: float) -> GtidSet:
        gtids = self.hand_over(stall)
        for each in self._servers:
            if each.receiver and each.receiver.source_host and each.name != self.primary.name:
                repoint.wait_executed(self._pool.session(each.name), gtids, within=WITHIN, stall=stall)
        return gtids

    def stop_writes(self) -> None:
        """Make the primary read-only, and let all others catch up. If that fails, it takes writes again."""
        if any(each.in_group for each in self._servers):
            next_step = "Run the playbook lossless.mysql_ha.migrate_back, which dissolves it first."
            raise HaError("situation_changed", "the members are in a replication group", next_step=next_step)
        self.hand_over(WITHIN)
        for each in self._servers:
            if each.applier and each.applier.delay:
                repoint.set_delay(self._pool.session(each.name), 0, within=WITHIN)
        channel.approach(self._catch_up)
        flags = fencing.read_flags(self.primary)
        try:
            fencing.fence(self.primary, persist=False)
            self._require_no_more(self._catch_up(QUICKLY))
        except HaError:
            fencing.unfence(self.primary, flags)
            raise

    def _require_no_more(self, gtids: GtidSet) -> None:
        theirs = read_executed(self._source, within=WITHIN)
        more = {
            name: each.received - gtids - theirs
            for name, each in self._pool.observe(list(self.observation.states), within=QUICKLY).states.items()
        }
        more[self._source.name] = theirs.of([each.server_uuid for each in self._servers]) - gtids
        if described := [f"{name} has {each}" for name, each in more.items() if each]:
            raise HaError(
                "migration_differs",
                f"{self.primary.name} lacks transactions: {'; '.join(described)}",
                next_step="Rejoin such a member first. A source with such transactions has diverged from the cluster.",
            )

    def dissolve(self) -> None:
        """Drop the membership records on all servers, and end the replication between them."""
        peers = self._group_peers()
        for each in peers:
            channel.detach(each)
            channel.attach(each, self._pool.member(self.primary.name), dataclasses.replace(self._login, ca=""))
        semi_sync.disable_source(self.primary, within=WITHIN)
        if self.primary.query(
            "SELECT 1 FROM information_schema.SCHEMATA WHERE SCHEMA_NAME = %s", (SCHEMA,), within=WITHIN
        ):
            self.primary.execute("SET GLOBAL super_read_only = OFF", within=WITHIN)
            self.primary.execute(f"DROP DATABASE IF EXISTS {SCHEMA}", within=WITHIN)
            self.primary.execute("SET GLOBAL super_read_only = ON", within=WITHIN)
        reach("migration:dropped")
        channel.catch_up(self.primary, peers, WITHIN)
        self._catch_up(WITHIN)
        for state in self.observation.states.values():
            session = self._pool.session(state.name)
            if state.witness:
                receivers.reset(session, receivers.no_errant, within=WITHIN)
                continue
            channel.detach(session)
            channel.detach(session, "")
            semi_sync.set_acknowledge(session, False, within=WITHIN)
            receivers.release_sidecar(self._pool, state, receivers.no_errant, within=WITHIN)
