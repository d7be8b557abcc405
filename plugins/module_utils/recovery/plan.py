# SPDX-License-Identifier: BSD-2-Clause
"""Plan a cluster restore: start or resume, which hosts to fence and wipe, and in which order to clone. Pure.

Two rules make it safe to kill a restore and repeat the command:

* A host with data is wiped only if the operator names the cluster. A host that an unfinished restore has prepared, and
  that has nothing but the restored transactions, holds no data in this sense.
* Once the members are seeded, the same command wipes nothing, because the new cluster may have taken writes.
"""

from __future__ import annotations

import dataclasses
from typing import Iterator, Mapping, Optional, Sequence

from ..refusal import Reason
from ..server.dialect import Dialect, version_tuple
from ..server.state import Member
from ..topology.lineage import TERMS_PER_TIMELINE
from .model import STARTED, Checkpoint, HostState, Order


@dataclasses.dataclass(frozen=True)
class Plan:
    """The plan of one run of a cluster restore.

    :param checkpoint: the progress record with which the restore starts or continues.
    :param resumed: the run continues an earlier restore.
    :param overwritten: the hosts whose data is replaced, which the operator must confirm.
    :param wiped: the names of the hosts to wipe: every host that is not yet a finished clone of this restore, or all
        hosts if surviving logs have extended the archive.
    """

    checkpoint: Checkpoint
    resumed: bool
    overwritten: tuple[HostState, ...] = ()
    wiped: tuple[str, ...] = ()


def decide(
    order: Order,
    hosts: Sequence[HostState],
    previous: Optional[Checkpoint],
    *,
    run_id: str,
    now: float,
    extended: bool = False,
) -> Plan:
    """Decide whether to start or resume a restore, and which hosts to wipe. ``objections`` decides whether it may run.

    Four names refer to checkpoints:

    * ``previous`` is the stored checkpoint of this cluster's last restore, in any phase.
    * ``unfinished`` is ``previous`` if that restore has not seeded the members yet, and otherwise None. A host that it
      has prepared, and that has only restored transactions, does not count as a host with data.
    * ``checkpoint`` goes into the plan: ``previous`` if the restore is resumed, and otherwise a new one. A host that is
      already a finished clone for it is not wiped, unless ``extended`` is set.
    * ``known`` supplies what was recorded about the old servers: their UUIDs, term, revision and disabled events. It is
      ``unfinished`` if there is one, even when a new restore starts, and otherwise ``checkpoint``.

    A resumed restore that has already seeded the members keeps its checkpoint, and wipes nothing.

    :param run_id: the ID for a new restore.
    :param extended: surviving logs add to the archive, so what an unfinished restore has cloned is outdated.
    """
    unfinished = previous if previous is not None and previous.phase == STARTED else None
    old = tuple(each for each in hosts if each.has_data and not _is_prepared(each, unfinished))
    resumed = previous is not None and _resumes(order, hosts, old, previous)
    if previous is not None and resumed and unfinished is None:
        return Plan(previous, True)
    checkpoint = (
        previous
        if previous is not None and resumed
        else Checkpoint(run_id, order.cluster, order.source_cluster, order.asked, now)
    )
    # An unfinished restore may have wiped the old servers, and is then all that is known about them.
    known = unfinished or checkpoint
    events = [*known.disabled_events, *(name for each in old for name in each.disabled_events)]
    peers = (peer["server_uuid"] for each in old for peer in each.peers)
    checkpoint = dataclasses.replace(
        checkpoint,
        retired=sorted({*known.retired, *(each.server_uuid for each in old), *peers} - {""}),
        term=max([known.term, *(each.term for each in old)]),
        revision=max([known.revision, *(each.revision for each in old)]),
        disabled_events=sorted(set(map(tuple, events))),
        complete=known.complete and not any(each.writable for each in old),
    )
    wiped = tuple(each.name for each in hosts if extended or not _is_cloned(each, checkpoint))
    return Plan(checkpoint, resumed, old, wiped)


def _resumes(order: Order, hosts: Sequence[HostState], old: Sequence[HostState], previous: Checkpoint) -> bool:
    if previous.asked != order.asked or previous.run_id == order.again:
        return False
    if previous.phase == STARTED:
        # If the old cluster takes writes, it was never fenced, or an operator has reopened it since.
        return not any(each.writable for each in old)
    return any(each.server_uuid in previous.members.values() for each in hosts)


def _is_prepared(host: HostState, unfinished: Optional[Checkpoint]) -> bool:
    return unfinished is not None and host.run_id == unfinished.run_id and host.transactions <= unfinished.base


def _is_cloned(host: HostState, checkpoint: Checkpoint) -> bool:
    return (
        host.run_id == checkpoint.run_id and host.running and bool(host.gtids) and host.transactions == checkpoint.base
    )


def objections(order: Order, plan: Plan) -> Iterator[Reason]:
    """Yield the reasons why the hosts may not be overwritten."""
    foreign = [each for each in plan.overwritten if each.cluster not in ("", order.cluster)]
    if foreign:
        yield Reason(
            "host_of_another_cluster",
            "; ".join(f"{each.name} holds data of the cluster {each.cluster}, not {order.cluster}" for each in foreign),
            {"hosts": [each.name for each in foreign]},
            "Check the inventory. To reuse such a host, uninstall it first (docs/uninstall.md).",
        )
    elif plan.overwritten and order.confirm != order.cluster:
        names = [each.name for each in plan.overwritten]
        wrong = f", and mysql_ha_restore_confirm names {order.confirm}" if order.confirm else ""
        yield Reason(
            "restore_unconfirmed",
            f"the restore would overwrite the data of {order.cluster} on {', '.join(names)}{wrong}",
            {"hosts": names},
            f"Add --check to see what would be discarded. {how_to_confirm(order)}",
        )


def gap_objections(plan: Plan, ends_early: str) -> Iterator[Reason]:
    """Refuse to replace running servers with a "latest" state that ends at a gap in the archived binlog.

    :param ends_early: why it ends there; empty if it does not, or if the operator gave a target.
    """
    running = [each.name for each in plan.overwritten if each.running]
    if ends_early and running:
        yield Reason(
            "restore_unreachable",
            f"{', '.join(running)} may have later transactions than any backup can restore: {ends_early}",
            {"hosts": running},
            "Take a full backup first. To discard those transactions, give a target (mysql_ha_restore_until).",
        )


def how_to_confirm(order: Order) -> str:
    return f"To proceed, add -e mysql_ha_restore_confirm={order.cluster}."


def incompatibilities(
    host: HostState, version: str, variables: Mapping[str, str], *, encrypted: bool = False
) -> Iterator[Reason]:
    """Yield the reasons why a host cannot clone a donor with this version and these variables, as far as is known.

    :param encrypted: the donor has encrypted tablespaces.
    """
    if encrypted and not host.keyring:
        yield Reason(
            "keyring_missing",
            f"the backup has encrypted tablespaces, and {host.name} has no keyring",
            {"member": host.name},
            "Set mysql_ha_keyring to file in the inventory, and run the playbook again.",
        )
    if host.version and not Dialect(version_tuple(host.version)).clone_compatible(version_tuple(version)):
        yield Reason(
            "versions_differ",
            f"{host.name} has MySQL {host.version} and the backup host {version}: CLONE needs the same series, and"
            " before 8.0.37 the same release",
            {"member": host.name, "versions": {host.name: host.version, "backup host": version}},
            "Install the same MySQL version on the database hosts and the backup host.",
        )
    differing = {name: value for name, value in variables.items() if host.variables.get(name, value) != value}
    if differing:
        listed = ", ".join(f"{name}: {value}" for name, value in sorted(differing.items()))
        yield Reason(
            "restore_settings_differ",
            f"the backup needs other settings than {host.name} has: {listed}",
            {"member": host.name, "needed": differing},
            "Add them to server_settings in the inventory, and run the playbook again.",
        )


def binlog_source(hosts: Sequence[HostState]) -> Optional[HostState]:
    """Return the running server to archive the remaining binlog from: the primary, or else the most advanced one."""
    running = [each for each in hosts if each.running and each.gtids]
    newest = max((each.revision for each in running), default=0)
    return max(
        running, key=lambda each: (each.primary and each.revision == newest, len(each.transactions)), default=None
    )


def first_primary(members: Sequence[Member], preferred: str) -> str:
    """Return the name of the first primary: the preferred member, or else the promotable one of highest priority."""
    return min(members, key=lambda m: (not m.promotable, m.name != preferred, m.standby, -m.priority)).name


def clone_rounds(names: Sequence[str]) -> list[dict[str, str]]:
    """Return the donor of each recipient, round by round; "" is the restored backup.

    A server serves one clone at a time, so every finished copy becomes a donor, and their number doubles.
    """
    donors, waiting, rounds = [""], list(names), []
    while waiting:
        rounds.append(dict(zip(waiting, donors)))
        donors, waiting = donors + waiting[: len(donors)], waiting[len(donors) :]
    return rounds


def first_number(restored: int, known: int, timelines: int) -> int:
    """Return the first term, or revision, of the new cluster.

    It must exceed that of every old server, even one that cannot be asked: a server steps down only for a higher term.

    :param restored: the number in the restored membership record.
    :param known: the highest number on the servers that were reachable.
    :param timelines: the new timeline's number minus its parent's.
    """
    return max((restored // TERMS_PER_TIMELINE + timelines) * TERMS_PER_TIMELINE, restored, known) + 1
