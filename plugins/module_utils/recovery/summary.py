# SPDX-License-Identifier: BSD-2-Clause
"""The sentences of a cluster restore: what it will do, how long that may take, and the RPO and RTO achieved. Pure."""

from __future__ import annotations

from typing import Any, Iterator, Mapping, Sequence

from ..backup.manifest import PHYSICAL, Manifest
from ..coerce import utc
from ..gtid import GtidSet, union
from ..units import format_duration, format_size
from .model import FINISHED, MIGRATION, STARTED, Checkpoint, HostState
from .plan import Plan, clone_rounds
from .salvage.plan import Salvage

DEPLOY_SECONDS = 180.0
"""Time for the roles to configure and start the servers and their endpoints."""
REPLAY_RATE = 5 << 20
"""Bytes of binlog that are replayed each second."""
COPY_RATE = 50 << 20
"""Bytes of a data directory that are unpacked, or cloned, each second."""
LOAD_RATE = 8 << 20
"""Bytes of a dump that are loaded each second."""


def estimate(full: Manifest, binlog_bytes: int, members: int) -> float:
    """Estimate the seconds until the first write, at the rates above."""
    load = full.data_size / (COPY_RATE if full.method in PHYSICAL else LOAD_RATE)
    clones = len(clone_rounds([str(number) for number in range(members)]))
    return (
        DEPLOY_SECONDS + load + binlog_bytes / REPLAY_RATE + clones * max(full.data_size, full.source_size) / COPY_RATE
    )


def _operation(checkpoint: Checkpoint) -> str:
    return "migration" if checkpoint.source_cluster == MIGRATION else "restore"


def forecast(
    plan: Plan,
    full: Manifest,
    salvage: Salvage,
    *,
    timeline: int,
    restored_to: float,
    discarded: GtidSet,
    seconds: float,
) -> Iterator[str]:
    """Describe a restore that has yet to be done."""
    checkpoint = plan.checkpoint
    if plan.resumed:
        yield f"Resuming the {_operation(checkpoint)} {checkpoint.run_id}."
    yield f"Backup: {full.name} ({format_size(full.data_size)}) of {checkpoint.source_cluster}."
    yield f"Target: the state of {utc(restored_to)} on timeline {timeline}."
    yield from recovered(salvage)
    yield from unusable(salvage)
    if checkpoint.source_cluster == MIGRATION:
        yield f"The copy becomes the cluster {checkpoint.cluster}, which is read-only until the cutover."
    elif checkpoint.is_copy:
        yield f"The copy becomes the cluster {checkpoint.cluster}, with its events disabled."
    elif discarded:
        yield f"Discarded: {len(discarded)} transactions, which stay restorable from the repository ({discarded})."
    else:
        yield "Discarded: no archived transaction."
    if plan.overwritten:
        yield f"Overwritten: the data on {', '.join(each.name for each in plan.overwritten)}."
    yield f"Estimated time to the first write: {format_duration(seconds, coarse=True)}."


def recovered(salvage: Salvage) -> Iterator[str]:
    """Describe what each surviving log adds to the archive."""
    for name in dict.fromkeys(each.log.name for each in salvage.pieces):
        gtids = union(each.gtids for each in salvage.pieces if each.log.name == name)
        yield f"Recovered: {len(gtids)} transactions from {name} ({gtids})."
    if salvage.dropped:
        yield f"Left out: {len(salvage.dropped)} archived transactions that a failover dropped ({salvage.dropped})."


def unusable(salvage: Salvage) -> Iterator[str]:
    """Describe what survives but cannot be restored."""
    for each in salvage.unusable:
        files = each.paths[0] + (f" and {len(each.paths) - 1} more files" if len(each.paths) > 1 else "")
        what = f"{len(each.gtids)} transactions ({each.gtids})" if each.gtids else "data"
        yield f"Not usable: {what} in {each.log.name}: {each.why}. That host keeps a copy of {files}."


def unarchived(hosts: Sequence[HostState], archived: GtidSet) -> Iterator[str]:
    """Warn of stopped servers with transactions that are neither in the repository nor on a running server."""
    reachable = archived | union(each.transactions for each in hosts if each.running)
    for each in hosts:
        if not each.running and each.transactions - reachable:
            yield (
                f"{each.name} has transactions that are not archived and cannot be recovered from the surviving logs."
                " Start mysqld there first if you can; otherwise its binlog files are kept on that host."
            )


def without_archiving(name: str) -> str:
    """Return how to proceed if the binlog cannot be archived from this running server."""
    return f"Or stop mysqld on {name}, and run the playbook again: it then reads that server's log files."


def resumption(checkpoint: Checkpoint) -> Iterator[str]:
    """Describe a restore whose members are already seeded."""
    if checkpoint.phase == FINISHED:
        yield f"This {_operation(checkpoint)} was already done ({checkpoint.run_id}). No data is changed now."
    elif checkpoint.phase != STARTED:
        yield f"Resuming the {_operation(checkpoint)} {checkpoint.run_id}. The members have their data, and keep it."
    again = "copy the source" if checkpoint.source_cluster == MIGRATION else "restore to the same target"
    yield f"To {again} again, and discard what was written since, add -e mysql_ha_restore_again={checkpoint.run_id}."


def result(checkpoint: Checkpoint, *, serving_at: float) -> dict[str, Any]:
    """Return the report of a finished restore.

    The RPO is the time from the restored state until writes stopped. Unless the old primary was fenced, that moment is
    unknown, and the start of the restore is its upper bound.
    """
    restored = checkpoint.restored
    lossless = checkpoint.complete and not restored["discarded"]
    return {
        "run_id": checkpoint.run_id,
        "cluster": checkpoint.cluster,
        "source_cluster": checkpoint.source_cluster,
        "backup": restored["backup"],
        "timeline": checkpoint.timeline,
        "parent": 0 if checkpoint.is_copy else restored["timeline"],
        "gtid_executed": restored["gtid_executed"],
        "restored_to": restored["moment"],
        "discarded": restored["discarded"],
        "recovered": str(GtidSet.parse(checkpoint.recovered) & checkpoint.base) if checkpoint.recovered else "",
        "unusable": list(checkpoint.unusable),
        "complete": checkpoint.complete,
        "rpo_seconds": 0.0 if lossless else round(max(restored["writes_until"] - restored["state_at"], 0.0), 1),
        "rto_seconds": round(serving_at - checkpoint.started_at, 1),
    }


def outcome(report: Mapping[str, Any]) -> Iterator[str]:
    """Describe a finished restore. ``report``: see ``result``."""
    state = f"as of {report['restored_to']}, from {report['backup']}"
    discarded, rpo = GtidSet.parse(report["discarded"]), format_duration(report["rpo_seconds"])
    if report["cluster"] != report["source_cluster"]:
        yield f"{report['cluster']} is a copy of {report['source_cluster']} {state}. Its events are disabled."
    else:
        yield f"{report['cluster']} is restored {state}, and continues on timeline {report['timeline']}."
        if discarded:
            bound = "" if report["complete"] else "at most "
            yield f"RPO: {bound}{rpo}. {len(discarded)} transactions were discarded, and stay restorable: {discarded}."
        elif report["complete"]:
            yield "RPO: 0. Every committed transaction was restored."
        else:
            yield f"RPO: at most {rpo}. Every archived transaction was restored; any later ones are lost."
    if report.get("recovered"):
        gtids = GtidSet.parse(report["recovered"])
        yield f"The restored state includes {len(gtids)} transactions from surviving logs: {gtids}."
    yield from report.get("unusable", ())
    yield f"RTO: {format_duration(report['rto_seconds'])} from the start of the restore until the cluster served."
