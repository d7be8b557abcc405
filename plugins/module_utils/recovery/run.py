# SPDX-License-Identifier: BSD-2-Clause
"""The steps of a cluster restore on the backup host, in the order in which the playbook calls them.

They keep the checkpoint next to the clone donor. Each step can be killed and repeated.
"""

from __future__ import annotations

import dataclasses
import functools
import time
from typing import Any, Callable, Mapping, Sequence

from ..backup import programs, repository_reader, timeline
from ..backup.contents import Contents
from ..backup.file_codec import FileCodec
from ..backup.repository import Repository
from ..backup.stream.native_engine import Native
from ..backup.stream.remaining import archive_remaining
from ..errors import HaError
from ..gtid import GtidSet, union
from ..refusal import Reason, Refusal
from ..restore import donor as clone_donor
from ..restore import run as restore
from ..restore.instance import RestoredCopy
from ..restore.target import Moment, Newest
from ..server.session import Login
from ..server.state import Member
from ..services.fault_points import reach
from . import donor, plan, summary, survivors
from .checkpoint_file import STOP_WITHIN, CheckpointFile, progress
from .model import FINISHED, REGISTERED, SEEDED, STARTED, Checkpoint, HostState, Order
from .salvage import archive_end, store
from .salvage.forecast import predict
from .salvage.model import encode
from .salvage.plan import Salvage

_STATUS_AGE = 10.0
"""Seconds for which the binlog archiver's status counts as current."""
_ARCHIVE_WITHIN = 86_400.0
_SERVER_ID = 4_294_967_000
"""The server_id with which the remaining binlog is read. No member and no archiver has it."""


def survey(order: Order, request: restore.Request, hosts: Sequence[HostState]) -> dict[str, Any]:
    """Return whose logs the plan needs, and from where on. Changes nothing."""
    planned = plan.decide(order, hosts, CheckpointFile(request.into).read(), run_id="", now=0.0)
    if order.is_copy or planned.checkpoint.phase != STARTED:
        return {"stopped_servers": [], "needs_witnesses": False, "changed": False}
    source = plan.binlog_source(planned.overwritten)
    return {
        "archive_end": encode(archive_end.read(request, source)),
        "stopped_servers": [each.name for each in planned.overwritten if not each.running],
        # A primary that takes writes has all that its witnesses have.
        "needs_witnesses": not (source and source.primary and source.writable),
        "changed": False,
    }


def start(
    order: Order,
    request: restore.Request,
    hosts: Sequence[HostState],
    left_out: Sequence[Member],
    salvage: Salvage,
    *,
    check_only: bool,
) -> dict[str, Any]:
    """Plan the restore, and record its start unless ``check_only`` is set.

    :param left_out: the inventory's members that were declared lost.
    :param salvage: what the surviving logs add to the archive.
    :raises HaError: it was refused, with all reasons in the evidence. Nothing was changed.
    """
    file, now = CheckpointFile(request.into), time.time() - order.elapsed
    run_id = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(now))
    planned = plan.decide(order, hosts, file.read(), run_id=run_id, now=now, extended=bool(salvage.pieces))
    checkpoint = planned.checkpoint
    result: dict[str, Any] = {"wiped": list(planned.wiped), "overwritten": [each.name for each in planned.overwritten]}
    if checkpoint.phase != STARTED:
        return {**result, **progress(checkpoint), "plan": list(summary.resumption(checkpoint)), "changed": False}
    contents = _contents(request)
    prediction = predict(request, salvage, timeline.current(contents))
    full, version = prediction.plan.full, programs.program_of("mysqld", request.program).version
    # The forecast is what an operator reads before confirming.
    assumed = dataclasses.replace(order, confirm=order.cluster) if check_only else order
    reasons = list(plan.objections(assumed, planned))
    lines = [plan.how_to_confirm(order)] if planned.overwritten and order != assumed else []
    for host in hosts:
        reasons += plan.incompatibilities(host, version, full.settings, encrypted=full.needs_keyring)
    if not order.is_copy:
        reasons += plan.gap_objections(planned, prediction.plan.ends_early)
        reasons += _running_elsewhere(order, contents, hosts, left_out)
    if reasons:
        raise Refusal.of(reasons).as_error()
    if not check_only:
        if not planned.resumed:
            file.remove_donor()
        file.write(checkpoint)
    running = union(each.transactions for each in planned.overwritten if each.running)
    # Without a target, what the running servers have yet to archive is restored too.
    later = running if _to_the_end(request, contents) else GtidSet()
    skipped = union(each.as_set() for each in request.without)
    open_size = contents.status.position if contents.status else 0
    binlog = sum(each.entry.size if each.entry else open_size for each in prediction.plan.files)
    binlog += sum(each.extent.size for each in salvage.pieces)
    known = ((timeline.archived(contents) | running) - salvage.dropped) | salvage.gtids
    forecast = summary.forecast(
        planned,
        full,
        salvage,
        timeline=prediction.plan.timeline,
        restored_to=prediction.last_at,
        discarded=(known - prediction.gtids - later) | skipped,
        seconds=summary.estimate(full, binlog, len(hosts)),
    )
    warnings = (
        []
        if order.is_copy
        else list(summary.unarchived(planned.overwritten, timeline.stored(contents) | salvage.gtids))
    )
    if prediction.plan.ends_early:
        warnings.append(f"the restore ends early and lacks later transactions: {prediction.plan.ends_early}")
    source = plan.binlog_source(planned.overwritten)
    return {
        **result,
        **progress(checkpoint),
        "plan": [*forecast, *lines],
        "warnings": warnings,
        "binlog_source": source.name if source else "",
        "clone_rounds": plan.clone_rounds([each.name for each in hosts]),
    }


def _contents(request: restore.Request) -> Contents:
    return repository_reader.read(Repository.open(request.directory, request.cluster))


def _to_the_end(request: restore.Request, contents: Contents) -> bool:
    """Return whether the target is the newest state of the current timeline."""
    return isinstance(request.spec.target, Newest) and request.spec.timeline in (0, timeline.current(contents))


def _running_elsewhere(
    order: Order, contents: Contents, hosts: Sequence[HostState], left_out: Sequence[Member]
) -> list[Reason]:
    status = contents.status
    if status is not None and status.state == "streaming" and time.time() - status.at < _STATUS_AGE:
        source = next((each.server_uuid for each in contents.epochs if each.name == status.epoch), "")
        if source not in {each.server_uuid for each in hosts}:
            return [survivors.still_running(status.source)]
    peers = [peer for each in hosts for peer in each.peers if peer["name"] not in order.lost]
    peers += [{"name": each.name, "host": each.host, "port": each.replication_port} for each in left_out]
    return list(survivors.objections(peers, hosts))


def archive(
    request: restore.Request, run_id: str, fenced: Sequence[HostState], login: Login, codec: FileCodec
) -> dict[str, Any]:
    """Archive the rest of the binlog from the fenced servers. The archiver's service must be stopped.

    :param login: the archiver's account.
    :returns: the checkpoint, ``archive_end``, and ``archived``: every transaction in the repository.
    :raises HaError: the binlog could not be archived. No data was overwritten.
    """
    file = CheckpointFile(request.into)
    checkpoint, source = file.of_run(run_id), plan.binlog_source(fenced)
    repository = Repository.open(request.directory, request.cluster)
    store.update_status(repository, codec)
    before = timeline.archived(_contents(request))
    if source is not None:
        connect = functools.partial(Native, login, _SERVER_ID)
        member = Member(source.name, source.host, source.port)
        try:
            archive_remaining(repository, member, connect, codec, within=_ARCHIVE_WITHIN)
        except HaError as error:
            error.message = f"cannot archive the remaining binlog of {source.name}: {error.message}"
            error.next_step = f"{error.next_step} {summary.without_archiving(source.name)}"
            raise
    contents = _contents(request)
    if checkpoint.restored and timeline.archived(contents) != before:
        checkpoint = file.write(checkpoint, restored={})
        file.remove_donor()
    archived = timeline.stored(contents)
    whole = {each.server_uuid for each in fenced if each.running and each.transactions <= archived}
    fenced_primary = source is not None and source.primary and source.server_uuid in whole
    checkpoint = file.write(
        checkpoint,
        archived_servers=sorted({*checkpoint.archived_servers, *whole}),
        complete=checkpoint.complete or (fenced_primary and not checkpoint.recovered),
    )
    return {**progress(checkpoint), "archived": str(archived), "archive_end": encode(archive_end.read(request))}


def serve(
    order: Order,
    request: restore.Request,
    run_id: str,
    hosts: Sequence[HostState],
    accounts: donor.Accounts,
    listener: clone_donor.Listener,
    on_progress: Callable[[str], None],
) -> dict[str, Any]:
    """Restore the backup, and start it as the clone donor of the new cluster.

    :raises HaError: ``old_member_running``, ``password_reused``, and the errors of a restore.
    """
    file, copy = CheckpointFile(request.into), RestoredCopy(request.into)
    checkpoint, names = file.of_run(run_id), sorted(each.sql_name for each in accounts.wanted)
    if checkpoint.restored and checkpoint.restored["accounts"] != names:
        # The inventory has changed since the donor was prepared.
        copy.remove(within=STOP_WITHIN)
    metadata = copy.metadata()
    if not (checkpoint.restored and metadata):
        if not copy.pid:
            clone_donor.check_port_free(listener.port)
        if metadata:
            copy.start(programs.find(request.program or "mysqld"), metadata["options"], within=request.timeouts.start)
        else:
            metadata = restore.restore(request, on_progress)
        reach("recovery:restored")
        on_progress("preparing the accounts")
        source = donor.read_source(copy)
        peers = [each for each in source.pop("peers") if not order.is_copy]
        reasons = [*survivors.objections([each for each in peers if each["name"] not in order.lost], hosts)]
        for host in hosts:
            reasons += plan.incompatibilities(
                host, source["version"], source["variables"], encrypted=source["encrypted"]
            )
        if reasons:
            raise Refusal.of(reasons).as_error()
        prepared = donor.prepare(copy, accounts, checkpoint)
        prepared["warnings"] += restore.Report(True, {"restored": metadata}).warnings
        checkpoint = file.write(
            file.of_run(run_id),
            retired=sorted({*checkpoint.retired, *(each["server_uuid"] for each in peers)} - {""}),
            restored={**_position(request, checkpoint, metadata), **source, **prepared, "accounts": names},
        )
        reach("recovery:prepared")
    on_progress("starting the clone donor")
    clone_donor.serve(copy, metadata["options"], listener, request.program, request.timeouts)
    return {**progress(checkpoint), "warnings": checkpoint.restored["warnings"]}


def _position(request: restore.Request, checkpoint: Checkpoint, metadata: Mapping[str, Any]) -> dict[str, Any]:
    """Describe where the copy ends, and what that leaves out of the current timeline."""
    contents, target = _contents(request), request.spec.target
    through, last_at = timeline.archived_through(contents), float(metadata["last_at"])
    discarded = timeline.archived(contents) - GtidSet.parse(metadata["gtid_executed"])
    state_at = target.at / 1e6 if isinstance(target, Moment) else last_at if discarded else max(last_at, through)
    return {
        **{name: metadata[name] for name in ("backup", "timeline", "gtid_executed", "left_out", "last_at", "moment")},
        "discarded": str(discarded | GtidSet.parse(metadata["left_out"])),
        "state_at": state_at,
        "writes_until": through if checkpoint.complete else checkpoint.started_at,
    }


def seeded(
    into: str, run_id: str, hosts: Sequence[HostState], members: Sequence[Member], preferred: str
) -> dict[str, Any]:
    """Record that these hosts have the restored data, and choose the first primary."""
    file, uuids = CheckpointFile(into), {each.name: each.server_uuid for each in hosts}
    primary = plan.first_primary(members, preferred)
    return progress(file.write(file.of_run(run_id), phase=SEEDED, members=uuids, primary=primary))


def begin_timeline(directory: str, checkpoint: Checkpoint, codec: FileCodec) -> int:
    """Start the new cluster's timeline in one of its repositories, and return its number."""
    repository, restored = Repository.open(directory, checkpoint.cluster), checkpoint.restored
    # A copy has no history in common with what its own repository holds.
    parent = timeline.current(repository_reader.read(repository)) if checkpoint.is_copy else restored["timeline"]
    return timeline.begin(
        repository,
        codec,
        base=checkpoint.base,
        parent=parent,
        restored_to=restored["last_at"],
        skipped=GtidSet.parse(restored["left_out"]),
        complete=checkpoint.complete,
        retired=checkpoint.retired,
        run_id=checkpoint.run_id,
    ).number


def registered(into: str, run_id: str, number: int) -> dict[str, Any]:
    """Record that the first primary has begun the timeline with this number."""
    file = CheckpointFile(into)
    return progress(file.write(file.of_run(run_id), phase=REGISTERED, timeline=number))


def finish(into: str, run_id: str) -> dict[str, Any]:
    """Record that the cluster serves, remove the clone donor, and return the report."""
    file = CheckpointFile(into)
    checkpoint = file.of_run(run_id)
    changed = checkpoint.phase != FINISHED
    if changed:
        checkpoint = file.write(checkpoint, phase=FINISHED, result=summary.result(checkpoint, serving_at=time.time()))
    file.remove_donor()
    lines = list(summary.outcome(checkpoint.result))
    return {**progress(checkpoint), "restore": checkpoint.result, "summary": lines, "changed": changed}
