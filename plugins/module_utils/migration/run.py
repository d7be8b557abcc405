# SPDX-License-Identifier: BSD-2-Clause
"""The steps of a migration, in the order of the playbooks. Each can be repeated.

The source is copied into a temporary repository, from which ``recovery`` seeds the members as for a copy of another
cluster. They then replicate from the source, read-only and not yet a cluster, until ``cutover`` opens them.

The copy is made on the backup host. The steps that log in to the members run on the first primary.
"""

from __future__ import annotations

import functools
import glob
import os
import shutil
from typing import Any, Mapping, Optional, Sequence

from ..backup import manifest
from ..backup.full import run as backup
from ..backup.full.plan import PRIMARY_UNKNOWN
from ..backup.repository import Repository
from ..errors import HaError
from ..gtid import GtidSet
from ..recovery import run as recovery
from ..recovery.checkpoint_file import progress
from ..recovery.model import SEEDED, STARTED, Checkpoint
from . import channel, checkpoint_copy, cutover, fencing, obstacle, reverse, review, rollback
from .model import ATTACHED, INTERNAL, PREPARED, STALL, Migration, OnProgress

_LAG_FOR_COMPARISON = 10.0


def copy_source(
    migration: Migration,
    hosts: Sequence[Mapping[str, Any]],
    uuids: Sequence[str],
    again: str,
    on_progress: OnProgress,
    *,
    check_only: bool,
) -> dict[str, Any]:
    """Check the source, and copy it into the temporary repository unless it is copied or the members are seeded.

    :param hosts: the database hosts, for ``facts.predict_member``; ``uuids``: their server UUIDs.
    :param again: the ID of an earlier run that is not to be resumed.
    :raises HaError: an obstacle prevents the copy, or with ``check_only`` the cutover.
    """
    earlier, seeded = migration.file.read(), False
    if earlier and earlier.phase != STARTED and set(earlier.members.values()) & set(uuids):
        if migration.reaches_members and not check_only:
            earlier = cutover.settle(migration, earlier.run_id)
        seeded = earlier.run_id != again
        if seeded and earlier.phase != SEEDED:
            return {"changed": False, "obstacles": ["The cutover is done."]}
    copies = not (
        seeded or glob.glob(os.path.join(glob.escape(migration.copy.directory), "full", "*", manifest.MANIFEST))
    )
    found = review.predict_obstacles(migration, hosts, copies=copies)
    if any(check_only or not each.name for each in obstacle.remaining(found, migration.accepted)):
        raise obstacle.refusal(found, migration.accepted)
    result = {"changed": copies, "obstacles": list(obstacle.format_report(found, migration.accepted))}
    if check_only or not copies:
        return result
    plan, _made = backup.back_up([migration.source], migration.login, migration.copy, on_progress)
    return {**result, "warnings": [each for each in plan.warnings if each != PRIMARY_UNKNOWN]}


def record(migration: Migration, given: Optional[Checkpoint], *, deletes_copies: bool) -> dict[str, Any]:
    """Update the backup host's checkpoint from the member's copy, if that is of the same run, and return it."""
    own = migration.file.read()
    if own is None:
        return {"changed": False, "checkpoint": {}}
    changed = given is not None and given.run_id == own.run_id and checkpoint_copy.store(migration.file, given)
    if deletes_copies and own.phase == SEEDED:
        _delete_copies(migration)
    return {**progress(migration.file.of_run(own.run_id)), "changed": changed}


def _delete_copies(migration: Migration) -> None:
    migration.file.remove_donor()
    if os.path.exists(os.path.join(migration.copy.directory, "repository.json")):
        # This refuses the repository of a cluster.
        Repository.open(migration.copy.directory, migration.copy.cluster)
        shutil.rmtree(migration.copy.directory)


def read_checkpoint(migration: Migration, run_id: str, given: Optional[Checkpoint] = None) -> Checkpoint:
    """Return the checkpoint of a migration whose members have their data; without an ID, that of the last one.

    :param given: the backup host's copy.
    :raises HaError: ``migration_unprepared``, ``restore_superseded``.
    """
    found = migration.file.of_run(run_id) if run_id else checkpoint_copy.choose_latest(migration.file.read(), given)
    if found is None or found.phase == STARTED:
        message = f"no migration has seeded the members, according to {migration.into}.json"
        raise HaError("migration_unprepared", message, next_step="Run the whole playbook lossless.mysql_ha.migrate_in.")
    return found


def attach(migration: Migration, checkpoint: Checkpoint, on_progress: OnProgress, timeline: int = 1) -> dict[str, Any]:
    """Delete the copies on this host, let every member replicate from the source, and wait until it has caught up.

    :param timeline: that of the members in the repository.
    """
    checkpoint = cutover.settle(migration, checkpoint.run_id)
    if checkpoint.phase != SEEDED:
        return {**progress(checkpoint), "changed": False}
    if writable := fencing.writable_members(migration)[0]:
        raise HaError(
            "migration_differs",
            f"{', '.join(writable)} takes writes, although {migration.into}.json records no cutover",
            next_step="If the cluster is in use, the migration is over: use site. Otherwise set super_read_only there.",
        )
    if not checkpoint.restored.get(ATTACHED):
        checkpoint = migration.record(checkpoint, {ATTACHED: True}, timeline=timeline)
    _delete_copies(migration)
    with migration.connect() as source, migration.sessions() as members:
        attached = [channel.attach_member(each, migration.source, migration.login) for each in members]
        on_progress("waiting for the members to catch up")
        channel.catch_up(source, members, STALL)
    return {**progress(checkpoint), "changed": any(attached)}


def prepare(migration: Migration, checkpoint: Checkpoint, _on_progress: OnProgress) -> dict[str, Any]:
    """Test the connections of the future cluster, and record that its services are deployed."""
    with fencing.exclusive(migration):
        checkpoint = migration.file.of_run(checkpoint.run_id)
        cutover.check(migration, checkpoint)
        if not checkpoint.restored.get(PREPARED):
            migration.record(checkpoint, {PREPARED: True})
    return {"changed": not checkpoint.restored.get(PREPARED)}


def replicate(migration: Migration, checkpoint: Checkpoint, on_progress: OnProgress) -> dict[str, Any]:
    """Attach the members, compare accounts and rows, and list the obstacles to the cutover.

    :raises HaError: ``migration_source_unfit``, ``migration_stalled``, ``migration_differs``.
    """
    result = attach(migration, checkpoint, on_progress)
    checkpoint = Checkpoint.of(result["checkpoint"])
    if checkpoint.phase != SEEDED:
        return {**result, "comparison": "The cutover is done.", "obstacles": []}
    found = review.find_obstacles(migration)
    if any(not each.name for each in found):
        raise obstacle.refusal(found, migration.accepted)
    with migration.connect() as source, migration.sessions() as members:
        channel.approach(functools.partial(channel.catch_up, source, members), _LAG_FOR_COMPARISON, STALL)
        accounts = review.compare_accounts(source, members)
    names, internal = [each.name for each in migration.members], GtidSet.parse(checkpoint.restored.get(INTERNAL, ""))
    rows = review.compare_rows(migration, migration.source.name, names, on_progress, internal)
    return {
        **result,
        "comparison": f"{rows.rstrip('.')}. {accounts} accounts have the same passwords and grants.",
        "obstacles": list(obstacle.format_report(found, migration.accepted)),
    }


def cut_over(migration: Migration, checkpoint: Checkpoint, _on_progress: OnProgress) -> dict[str, Any]:
    return cutover.cut_over(migration, checkpoint)


def settle(migration: Migration, checkpoint: Checkpoint, _on_progress: OnProgress) -> dict[str, Any]:
    settled = cutover.settle(migration, checkpoint.run_id)
    return {**progress(settled), "changed": settled != checkpoint}


def finish(migration: Migration, checkpoint: Checkpoint, _on_progress: OnProgress) -> dict[str, Any]:
    """Record that the cluster serves, and let the source replicate from it if that was requested."""
    if cutover.settle(migration, checkpoint.run_id).phase == SEEDED:
        raise HaError("migration_unprepared", "the cluster was not opened", next_step="Run the cutover again.")
    result = recovery.finish(migration.into, checkpoint.run_id)
    started = migration.replicates_back and reverse.start(migration)
    return {"checkpoint": result["checkpoint"], "restore": result["restore"], "changed": result["changed"] or started}


def roll_back(migration: Migration, checkpoint: Checkpoint, _on_progress: OnProgress) -> dict[str, Any]:
    with fencing.exclusive(migration):
        checkpoint = migration.file.of_run(checkpoint.run_id)
        begun = rollback.has_begun(checkpoint)
        return {**progress(rollback.roll_back(migration, checkpoint) if begun else checkpoint), "changed": begun}
