# SPDX-License-Identifier: BSD-2-Clause
"""The choice of the member from which a group without quorum, or a stopped group, is restarted, with its proof. Pure.

A commit is acknowledged when a majority has it in memory and the member that accepted it has it on disk. After a power
loss it may therefore be on that one disk only, and the others cannot tell which disk that is. Therefore:

* Every member is read: those that are given, and those in the newest metadata. A majority is not enough. The only
  exception is a member that provably left before the outage (``departed``).
* The group restarts from a member that has every transaction of all the others. A requested name only breaks ties.
* The heartbeat rows must agree with the GTID sets (``_forgotten``), which a reset or a restored disk falsifies.

An operator may waive these rules. The group then reuses GTIDs that an omitted member may have, which a comparison of
GTID sets would not show. Such members are therefore marked (``Instance.trusted``), and their recovery accounts locked.

A member that does not sync its commits may have lost acknowledged transactions. Waiting would not bring them back, so
the group restarts, but zero loss is unproven.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Iterator, Mapping, Optional, Sequence

from ..gtid import GtidSet
from ..refusal import Reason
from ..server import settings as server_settings
from ..server.dialect import version_tuple
from .desired_state import DesiredState
from .state import MULTI_PRIMARY, OFFLINE, ONLINE, Node, Snapshot

_SYNCS = ("sync_binlog", "innodb_flush_log_at_trx_commit", "innodb_flush_method")
RESTART_BELOW = 256 << 20
"""The checkpoint age in bytes below which a crash recovery is expected to be quicker than a forced quorum."""


@dataclasses.dataclass(frozen=True)
class Choice:
    """The member to restart the group from (``seed``), and the evidence.

    * ``unread``: why each member could not be read, by name or address.
    * ``beyond``: the GTIDs that each member has and the seed lacks, by name.
    * ``unsynced``: the settings under which a member's commits are not on disk when they are acknowledged, by name.
    * ``departed``: the unreachable members that did not have to be read, by name or address.
    * ``forgotten``: why a member's GTID set may not show all that it has acknowledged, by name.
    """

    seed: Node
    unread: Mapping[str, str]
    beyond: Mapping[str, GtidSet]
    held: Mapping[str, GtidSet]
    unsynced: Mapping[str, str]
    departed: tuple[str, ...] = ()
    forgotten: Mapping[str, str] = dataclasses.field(default_factory=dict)

    @property
    def proven(self) -> bool:
        return not (self.unread or self.beyond or self.unsynced or self.forgotten)

    def as_result(self) -> dict[str, Any]:
        return {
            "seed": self.seed.name,
            "held": {name: str(gtids) for name, gtids in self.held.items()},
            "unread": dict(self.unread),
            "beyond": {name: str(gtids) for name, gtids in self.beyond.items()},
            "unsynced": dict(self.unsynced),
            "departed": list(self.departed),
            "forgotten": dict(self.forgotten),
        }


def choose_seed(snapshot: Snapshot, desired: DesiredState) -> Choice:
    """Choose the seed, the new primary of a recovered group, among the reachable members. There is at least one."""
    nodes = [each for each in snapshot.nodes.values() if snapshot.trusted(each.uuid) is None]
    held = {each.name: _counted(each, snapshot, desired) for each in nodes}

    def rank(node: Node) -> tuple[Any, ...]:
        # An older server cannot join a newer one.
        older = tuple(-number for number in version_tuple(node.server.version))
        serves = node.server.writable and bool(node.tables.count or node.server.term) and not snapshot.formed
        kept = node.name not in desired.expendable | desired.remove
        of_the_group = len(node.holds.of(_origins(snapshot)))
        data = (len(held.get(node.name, ())), bool(node.tables.count))
        fit = (not node.disk_full, node.state == ONLINE)
        return (serves, of_the_group, kept, *data, *fit, older, node.name == desired.primary)

    seed = max(nodes or snapshot.nodes.values(), key=rank)
    beyond = {name: errant_gtids(gtids, seed) for name, gtids in held.items()}
    beyond = {name: gtids for name, gtids in beyond.items() if gtids}
    unsynced = {each.name: drifted for each in nodes if (drifted := _unsynced(each))}
    unread, gone = dict(_unread(snapshot)), departed(snapshot)
    instances = snapshot.metadata.instances if snapshot.metadata else ()
    names = (each.name or each.address for each in instances if each.server_uuid in gone)
    excused = tuple(name for name in names if name in unread)
    unread = {name: why for name, why in unread.items() if name not in excused}
    return Choice(seed, unread, beyond, held, unsynced, excused, dict(_forgotten(nodes, seed, snapshot)))


def _sequence(node: Node) -> int:
    return max((each.sequence for each in node.heartbeats), default=0)


def _forgotten(nodes: Sequence[Node], seed: Node, snapshot: Snapshot) -> Iterator[tuple[str, str]]:
    """Yield the members of a stopped group whose data or GTIDs have gone back, each with the evidence.

    A primary numbers its heartbeat after the newest one that it has committed. So if any member has heartbeat s, its
    writer had s-1 on disk. An earlier single primary does not matter: its successor applied all its commits.
    """
    metadata = snapshot.metadata
    if snapshot.source or not metadata:
        return
    members = [each for each in nodes if metadata.instance(each.uuid)]
    newest = max(map(_sequence, members), default=0)
    heartbeats = [beat for each in members for beat in each.heartbeats]
    for node in members:
        own = _sequence(node)
        written = max((each.sequence for each in heartbeats if each.server_uuid == node.uuid), default=0)
        was_primary = written > 0 and (written == newest or metadata.mode == MULTI_PRIMARY)
        gtids = node.holds.of(_origins(snapshot))
        if was_primary and own < written - 1:
            yield node.name, f"it wrote heartbeat {written} as a primary, but its data ends at heartbeat {own}"
        elif was_primary and not gtids:
            yield node.name, "it was a primary, but has none of the group's GTIDs"
        elif own > _sequence(seed) and gtids <= seed.server.executed:
            yield node.name, f"it has heartbeat {own}, which {seed.name} lacks, but their GTID sets do not show that"


def departed(snapshot: Snapshot) -> frozenset[str]:
    """Return the UUIDs of the registered members that provably have nothing that the reachable ones lack.

    They are those outside a view of which half the members are still ONLINE in that view, and the rest were read and
    have stopped. Every majority of that view includes an ONLINE member, so there is no later view. The argument is in
    docs/safety.md.
    """
    if snapshot.source or not snapshot.metadata:
        return frozenset()
    running = [each for each in snapshot.nodes.values() if each.active or each.joining]
    if not running:
        return snapshot.departed
    view = {each.server_uuid for each in running[0].view}
    one_view = all(
        each.state == ONLINE
        and not each.queued
        and each.view_number == running[0].view_number
        and {peer.server_uuid for peer in each.view} == view
        for each in running
    )
    if not one_view or 2 * len(running) < len(view) or not all(map(snapshot.by_uuid, view)):
        return frozenset()
    return frozenset(each.server_uuid for each in snapshot.metadata.instances) - view


def last_running(snapshot: Snapshot) -> Optional[Node]:
    """Return the only running member of a group without quorum."""
    running = [each for each in snapshot.nodes.values() if each.state != OFFLINE or each.joining]
    return running[0] if len(running) == 1 and not snapshot.source else None


def is_expelled(node: Node, snapshot: Snapshot) -> bool:
    """Return whether the group has expelled a member that has not noticed it yet."""
    source = snapshot.source
    return bool(
        node.state == ONLINE and source and source.view_number > node.view_number and not source.peer(node.uuid)
    )


def needs_restart(node: Node, snapshot: Snapshot) -> bool:
    """Return whether the member is cut off from its group, and killing it loses nothing and saves time.

    Once its messages have been blocked for some seconds, MySQL can take over a minute to force quorum or to leave.
    """
    cut_off = node is last_running(snapshot) or is_expelled(node, snapshot)
    on_disk = node.state == ONLINE and not node.queued and node.holds <= node.server.executed and not _unsynced(node)
    quick = node.checkpoint_age is not None and node.checkpoint_age < RESTART_BELOW and not node.disk_full
    return cut_off and on_disk and quick


def _unsynced(node: Node) -> str:
    return unsynced_settings(node) or (node.report.unsynced if node.report else "")


def unsynced_settings(node: Node) -> str:
    """Return the current settings under which the member does not sync its commits, or ""."""
    drift = server_settings.drift(node.server.settings)
    return ", ".join(f"{each.name}={each.actual}" for each in drift if each.name in _SYNCS)


def errant_gtids(held: GtidSet, source: Node) -> GtidSet:
    """Return the GTIDs in ``held`` that the source lacks.

    A semi-sync primary's own GTIDs do not count: it sends its transactions before it commits them.
    """
    found = held - source.holds
    return found - found.of([source.uuid]) if source.server.writable and not source.active else found


def _origins(snapshot: Snapshot) -> set[str]:
    """Return the UUIDs under which the group's transactions are logged."""
    metadata = snapshot.metadata
    return {metadata.group_name} if metadata else {each.group_name for each in snapshot.nodes.values()}


def _counted(node: Node, snapshot: Snapshot, desired: DesiredState) -> GtidSet:
    """Return the member's GTIDs that must be kept. Even on an expendable server, the group's transactions count."""
    return node.holds.of(_origins(snapshot)) if node.name in desired.expendable else node.holds


def _unread(snapshot: Snapshot) -> Iterator[tuple[str, str]]:
    instances = snapshot.metadata.instances if snapshot.metadata else ()
    for each in instances:
        if each.trusted is None and not snapshot.by_uuid(each.server_uuid):
            yield (
                each.name or each.address,
                f"{each.address} is registered, but no reachable server has the UUID {each.server_uuid}",
            )
    if snapshot.formed and not snapshot.metadata:
        # Without metadata, only the group seeds show which servers belong to the group.
        nodes = snapshot.nodes.values()
        read = {where for each in nodes for where in (each.address, each.variables.get("local_address"))}
        seeds = {where.strip() for each in nodes for where in each.variables.get("group_seeds", "").split(",")}
        for where in sorted(seeds - read - {""}):
            yield where, f"{where} is among the group's seeds, but no reachable member has this address"
    accepted_as_lost = {each.name for each in instances if each.trusted is not None}
    yield from ((name, silent.message) for name, silent in snapshot.silent.items() if name not in accepted_as_lost)


def objections(choice: Choice) -> Iterator[Reason]:
    """Yield the reasons against restarting the group."""
    otherwise = "Otherwise accept possible data loss: set accept_data_loss (mysql_ha_accept_data_loss) to your name."
    if choice.unread:
        yield Reason(
            "members_unread",
            f"{', '.join(choice.unread)} may hold acknowledged transactions that {choice.seed.name} lacks, or still run"
            f" as a group: {'; '.join(choice.unread.values())}",
            choice.as_result(),
            f"Start mysqld on them and run again. If they are permanently lost, make sure they stay off. {otherwise}",
        )
    # Relaxed syncing explains the loss, and no other disk has those commits.
    forgotten = {name: why for name, why in choice.forgotten.items() if name not in choice.unsynced}
    if forgotten:
        yield Reason(
            "member_history_lost",
            "; ".join(f"{name} may have acknowledged more than it reports: {why}" for name, why in forgotten.items()),
            choice.as_result(),
            "If its disk was restored, put the original back. If its GTIDs were reset, set gtid_purged to the set that"
            f" it had. Then run again. {otherwise}",
        )
    if choice.beyond:
        yield Reason(
            "no_member_holds_everything",
            "; ".join(f"{name} has {gtids}, which {choice.seed.name} lacks" for name, gtids in choice.beyond.items()),
            choice.as_result(),
            "Archive them (mysql_binlog_archive). If they are not the group's transactions, list the member in"
            f" expendable (mysql_ha_expendable). {otherwise}",
        )
