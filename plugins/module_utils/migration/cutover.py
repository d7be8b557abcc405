# SPDX-License-Identifier: BSD-2-Clause
"""Move the writes from the source to the cluster.

One process does all of it, so that the outage is short. The checkpoint records each step before it is taken. A cutover
that fails or is killed before the cluster takes writes is rolled back, and never resumed.
"""

from __future__ import annotations

import functools
import time
from typing import Any, Sequence

from ..errors import HaError
from ..gtid import GtidSet
from ..recovery.checkpoint_file import progress
from ..recovery.model import REGISTERED, SEEDED, Checkpoint
from ..server import scheduled_events
from ..server.executed import read_executed
from ..server.session import Session
from ..services.fault_points import reach
from . import channel, fencing, opening, reverse, rollback
from .model import CLOSED, CUT_OVER, FENCED, INTERNAL, PREPARED, QUICKLY, Migration
from .review import require_no_obstacles


def check(migration: Migration, checkpoint: Checkpoint) -> None:
    """Test every connection that the cutover and the reverse replication will need."""
    if migration.desired:
        opening.check(migration, migration.desired, checkpoint)
    if migration.replicates_back:
        reverse.probe(migration)


def cut_over(migration: Migration, checkpoint: Checkpoint) -> dict[str, Any]:
    """Make the source read-only, wait until every member has exactly its transactions, and open the cluster.

    :raises HaError: ``migration_unprepared``, ``migration_source_busy``, ``migration_stalled``, ``migration_differs``,
        the obstacles, and the errors of a convergence.
    """
    with fencing.exclusive(migration):
        checkpoint = _settle(migration, checkpoint.run_id)
        if checkpoint.phase != SEEDED:
            return {**progress(checkpoint), "changed": False}
        if migration.desired and not checkpoint.restored.get(PREPARED):
            message = "the services of the cluster have not been deployed and checked"
            raise HaError("migration_unprepared", message, next_step="Run the whole playbook, without --tags.")
        require_no_obstacles(migration)
        check(migration, checkpoint)
        try:
            return _move_writes(migration, checkpoint)
        except HaError as error:
            try:
                _settle(migration, checkpoint.run_id)
            except HaError as failure:
                error.message += f"; then the rollback failed: {failure.message}"
            raise


def settle(migration: Migration, run_id: str) -> Checkpoint:
    """End an interrupted cutover: record it as done if the cluster takes writes, and otherwise roll it back."""
    with fencing.exclusive(migration):
        return _settle(migration, run_id)


def _settle(migration: Migration, run_id: str) -> Checkpoint:
    checkpoint = migration.file.of_run(run_id)
    if checkpoint.phase != SEEDED or not rollback.has_begun(checkpoint):
        return checkpoint
    if checkpoint.restored.get(CUT_OVER) and fencing.writable_members(migration)[0]:
        return migration.record(checkpoint, {CLOSED: False}, phase=REGISTERED)
    return rollback.roll_back(migration, checkpoint)


def _move_writes(migration: Migration, checkpoint: Checkpoint) -> dict[str, Any]:
    with migration.connect() as source, migration.sessions() as members:
        channel.approach(functools.partial(channel.catch_up, source, members))
        checkpoint = migration.record(checkpoint, {FENCED: fencing.read_flags(source)})
        began = time.monotonic()
        fencing.fence(source, persist=True)
        reach("migration:fenced")
        final = channel.catch_up(source, members, QUICKLY)
        _require_no_more((source, *members), final | GtidSet.parse(checkpoint.restored.get(INTERNAL, "")))
        checkpoint = migration.record(
            checkpoint,
            {"gtid_executed": str(final), "last_at": time.time(), CUT_OVER: True, CLOSED: bool(migration.desired)},
            disabled_events=scheduled_events.read_disabled(source, within=QUICKLY),
        )
        reach("migration:recorded")
        for each in members:
            channel.detach_member(each)
        reach("migration:detached")
        if migration.desired:
            opening.connect(migration, migration.desired, checkpoint)
            reach("migration:connected")
            _require_no_more([source], final)
            checkpoint = migration.record(checkpoint, {CLOSED: False})
            opening.allow_writes(migration, migration.desired, checkpoint)
            reach("migration:opened")
            checkpoint = migration.record(checkpoint, {}, phase=REGISTERED)
    return {**progress(checkpoint), "seconds": round(time.monotonic() - began, 2)}


def _require_no_more(servers: Sequence[Session], expected: GtidSet) -> None:
    for each in servers:
        more = read_executed(each, within=QUICKLY) - expected
        if more:
            raise HaError(
                "migration_differs",
                f"{each.name} has transactions that the other servers lack: {more}",
                evidence={"member": each.name, "more": str(more)},
                next_step="Stop what writes to it. For a member, see docs/migrate-in.md.",
            )
