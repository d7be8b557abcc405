# SPDX-License-Identifier: BSD-2-Clause
"""The health of a group's members, and what the group service does about it. Pure.

Group Replication expels only a member that stops answering. One that answers but cannot write stays ONLINE, serves
stale reads, and may be the primary or become it.
"""

from __future__ import annotations

from typing import Optional

from ..detection import DEFAULT_WRITE_STALL
from . import recovery
from .desired_state import RECOVERED, DesiredState
from .preflight import errant
from .state import ONLINE, SINGLE_PRIMARY, UNREACHABLE, Node, Snapshot

HEARTBEAT_OVERDUE = 2.0
"""Seconds after its last heartbeat at which a primary no longer counts as writable."""
LAGGING = 5.0
"""Seconds of lag at which a member is reported, and comes last in an election."""
DISK_FULL_GRACE = 2.0
"""Seconds for which a disk must be full, while another is not, before its member leaves. The manager sees it first."""
NO_FREE_CONNECTION = "max_connections is reached, so new clients get error 1040"
REPORT_GRACE = 30.0
"""Seconds after the start of a server for which a recovery waits for the report of its group service."""
JOIN_GRACE = 75.0
"""Seconds for two attempts to join. MySQL gives up each after 30 s, and then pauses for 5 s."""
QUORUM_GRACE = 10.0
"""Seconds in which members that are all running may find each other again after a network partition.

Also the time in which the last running member may begin the recovery itself.
"""


def heartbeat_age(node: Node) -> Optional[float]:
    """Return the seconds since this primary's last heartbeat, by its own clock; None if it has written none."""
    own = next((each for each in node.heartbeats if each.server_uuid == node.uuid), None)
    return max(node.server.clock - own.written_at, 0.0) if own else None


def admits_writes(node: Node) -> bool:
    return node.primary and node.has_quorum and node.server.writable and not node.server.offline_mode


def commits(node: Node) -> Optional[bool]:
    """Return whether a commit has just succeeded on this member. None: unknown, because its service is not running."""
    if not admits_writes(node):
        return False
    age = heartbeat_age(node)
    if age is not None and age <= HEARTBEAT_OVERDUE:
        return True
    return False if node.report else None


def stopped_for(node: Node) -> float:
    """Return the age of the newest heartbeat if this member has written it, and its service runs. Otherwise 0."""
    wrote_last = node.report and node.heartbeats and node.heartbeats[-1].server_uuid == node.uuid
    return (heartbeat_age(node) or 0.0) if wrote_last else 0.0


def may_block_commits(primary: Node, snapshot: Snapshot) -> list[str]:
    """Return the members whose attempt to join may be why this primary has stopped committing.

    A joining member counts for the majority before it is in the view. So a group of one commits nothing while an
    attempt hangs.
    """
    if len(primary.view) > 1 or stopped_for(primary) > JOIN_GRACE:
        return []
    return [name for name, each in snapshot.nodes.items() if name != primary.name and not each.has_quorum]


def is_unregistered(node: Node) -> bool:
    """Return whether the member's service misses it in the metadata. What this poll has read itself is newer."""
    return bool(node.report and node.report.unregistered) and not node.registered


def refuses_clients(node: Node) -> bool:
    """Return whether new clients cannot reach this primary through Router."""
    return node.connections_full or is_unregistered(node) or bool(node.trouble and node.trouble.refuses_clients)


def backlog(node: Node, snapshot: Snapshot) -> int:
    """Return the number of the group's transactions that the member has not applied, whether received or not."""
    known = node.received
    for each in online_peers(node, snapshot):
        known |= each.server.executed
    return len(known - node.server.executed)


def lag(node: Node, snapshot: Snapshot) -> float:
    """Return the member's lag in seconds. It includes transactions that are queued, or could not be queued."""
    if not backlog(node, snapshot):
        return 0.0
    newest = [each.heartbeats[-1].written_at for each in online_peers(node, snapshot) if each.heartbeats]
    if not newest or not node.heartbeats:
        return node.lag
    return max(node.lag, max(newest) - node.heartbeats[-1].written_at)


def applies_backlog(node: Node, snapshot: Snapshot) -> bool:
    """Return whether this is a new primary that stays read-only until it has caught up."""
    return node.primary and not node.server.writable and backlog(node, snapshot) > 0


def online_peers(node: Node, snapshot: Snapshot) -> list[Node]:
    return [each for each in snapshot.nodes.values() if each is not node and each.has_quorum and each.peer(node.uuid)]


def is_behind(node: Node, snapshot: Snapshot) -> bool:
    """Return whether a member with free disk space has committed everything that this one holds, and is ahead."""
    able = (each.server.executed for each in online_peers(node, snapshot) if not each.disk_full)
    return any(node.server.executed < executed and node.holds <= executed for executed in able)


def has_peer_with_space(node: Node, snapshot: Snapshot) -> bool:
    return not all(each.disk_full for each in online_peers(node, snapshot))


def why_leave(
    node: Node, snapshot: Snapshot, full_for: float, behind_for: float, limit: float = DEFAULT_WRITE_STALL
) -> str:
    """Return why an online member must leave the group, or "". It stays unless another member would do better.

    :param full_for: seconds for which its disk has been full although ``has_peer_with_space``.
    :param behind_for: seconds for which it has committed nothing although ``is_behind``.
    :param limit: of ``behind_for``; 0 for none. No cooldown applies, because another member has proved to do better.
    """
    if not node.has_quorum or not has_peer_with_space(node, snapshot):
        return ""
    if node.disk_full and full_for >= DISK_FULL_GRACE:
        return f"the disk of {node.disk_full} is full"
    if node.primary and node.mode == SINGLE_PRIMARY and 0 < limit <= behind_for:
        return f"it is the primary, and has not committed for {limit:g} s what other members have committed"
    return ""


def may_be_killed(node: Node, snapshot: Snapshot) -> bool:
    """Return whether killing a member that fails to leave helps: it blocks writes, or the others keep quorum."""
    source = next(iter(online_peers(node, snapshot)), None)
    own = source.peer(node.uuid) if source else None
    if source is None or own is None or own.state == UNREACHABLE:
        return False
    return own.primary or 2 * sum(each.state == ONLINE and each is not own for each in source.view) > len(source.view)


def rotation_changes(primary: Node, snapshot: Snapshot, max_lag: float) -> dict[str, bool]:
    """Return the members that Router must stop (True) or resume (False) using, by server UUID.

    A member returns at half of ``max_lag``, so that it does not flap. One that an operator has hidden is left alone.
    """
    changes = {}
    has_fit_member = any(each.state == ONLINE and not each.fitness.objection for each in snapshot.nodes.values())
    for instance in primary.metadata.instances if primary.metadata else ():
        node = snapshot.by_uuid(instance.server_uuid)
        if node is None or node.state != ONLINE:
            continue
        behind = 0.0 if node is primary or not max_lag else lag(node, snapshot)
        # Writes go on in any case.
        is_needed = node.primary and (node.mode == SINGLE_PRIMARY or not has_fit_member)
        is_unfit = bool(node.fitness.objection) and not is_needed
        if (behind > max_lag or is_unfit) and not instance.hidden:
            changes[instance.server_uuid] = True
        elif behind <= max_lag / 2 and instance.hidden_for_lag and not is_unfit:
            changes[instance.server_uuid] = False
    return changes


def may_rebuild(node: Node, snapshot: Snapshot) -> bool:
    """Return whether a damaged member may be rebuilt now. The primary must be intact.

    One that is online leaves only if all others are, and at least two. Of several, the first by name leaves first.
    """
    source, metadata = snapshot.source, snapshot.metadata
    if not (node.awaits_rebuild and source and metadata) or source is node or source.fitness.objection:
        return False
    if not node.active:
        return not errant(node, source, snapshot)
    peers = online_peers(node, snapshot)
    is_first = not any(each.awaits_rebuild and each.name < node.name for each in peers)
    return is_first and len(peers) >= max(len(metadata.instances) - 1, 2)


def why_wait(node: Node, snapshot: Snapshot, without_quorum_for: float) -> str:
    """Return why a member that is not serving cannot be recovered yet, or ""."""
    source = snapshot.source
    if source is None:
        if all(each.active for each in snapshot.nodes.values()) and without_quorum_for < QUORUM_GRACE:
            return "the group has lost quorum"
        choice = recovery.choose_seed(snapshot, DesiredState(RECOVERED))
        if objections := "; ".join(each.message for each in recovery.objections(choice)):
            return objections
        stopped = (each for each in snapshot.nodes.values() if not each.active)
        starting = [each.name for each in stopped if not each.report and each.server.uptime < REPORT_GRACE]
        if starting:
            return f"the group service on {', '.join(starting)} has not reported yet"
        last = recovery.last_running(snapshot)
        if last and last.name != node.name and last.report and recovery.needs_restart(last, snapshot):
            why = f"the group service on {last.name} will bootstrap the group"
            return why if without_quorum_for < QUORUM_GRACE else ""
        return ""
    # A member that joins without reaching all others makes the group expel one of them, perhaps the primary.
    unreached = [each.address for each in source.view if not snapshot.by_uuid(each.server_uuid)]
    if unreached:
        return f"it cannot reach {', '.join(unreached)}"
    if not source.primary or source.server.super_read_only:
        return "the group has no writable primary"
    return "the group has not expelled it yet" if source.peer(node.uuid) and not node.active else ""
