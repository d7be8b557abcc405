# SPDX-License-Identifier: BSD-2-Clause
"""A cluster's status, in the format of MySQL Shell's ``cluster.status()`` and as a short summary. Pure."""

from __future__ import annotations

import dataclasses
from typing import Any, Iterator, Optional, Sequence

from ..gtid import EMPTY
from ..server import stand_in
from ..server.unfit_tables import listed
from ..units import format_duration
from . import health, preflight
from .state import MULTI_PRIMARY, OFFLINE, ONLINE, UNREACHABLE, Node, Peer, Snapshot, address

OK, OK_PARTIAL = "OK", "OK_PARTIAL"
OK_NO_TOLERANCE, OK_NO_TOLERANCE_PARTIAL = "OK_NO_TOLERANCE", "OK_NO_TOLERANCE_PARTIAL"
NO_QUORUM, SPLIT_BRAIN = "NO_QUORUM", "SPLIT_BRAIN"
NOT_WRITABLE = "NOT_WRITABLE"
"""MySQL Shell has no such status: it reports OK as long as there is quorum."""
SERVING = (OK, OK_PARTIAL, OK_NO_TOLERANCE, OK_NO_TOLERANCE_PARTIAL)
STATES = (*SERVING, NOT_WRITABLE, NO_QUORUM, OFFLINE, UNREACHABLE, SPLIT_BRAIN)
MISSING = "(MISSING)"
_REFUSES_CLIENTS = "The primary commits, but new clients cannot connect to it."
_STOPPED = {
    NOT_WRITABLE: "The group has quorum, but no primary commits.",
    NO_QUORUM: "The remaining members have no quorum: commits block.",
    OFFLINE: "Group Replication is not running on any reachable member.",
    UNREACHABLE: "No member is reachable.",
    SPLIT_BRAIN: "Split brain: two groups with the same name accept writes.",
}


@dataclasses.dataclass(frozen=True)
class Row:
    """One member's status. ``peer``: as the group sees it; ``node``: as the member itself reports it.

    ``lag``: in seconds, while it is online.
    """

    name: str
    address: str
    peer: Optional[Peer]
    node: Optional[Node]
    errors: tuple[str, ...]
    lag: float = 0.0

    @property
    def state(self) -> str:
        return self.peer.state if self.peer else MISSING

    @property
    def reasons(self) -> tuple[str, ...]:
        """Return the errors, each beginning with the member's name. Connection errors already do."""
        named = (f"{self.name}: ", f"{self.name} (")
        return tuple(each if each.startswith(named) else f"{self.name}: {each}" for each in self.errors)

    @property
    def role(self) -> str:
        return "PRIMARY" if self.peer and self.peer.primary else "SECONDARY"

    @property
    def mode(self) -> str:
        if not self.node or self.state != ONLINE or self.node.server.offline_mode:
            return "n/a"
        return "R/O" if health.commits(self.node) is False else "R/W"


@dataclasses.dataclass(frozen=True)
class Status:
    """A cluster's status.

    ``tolerates``: how many more members may fail at once. ``reporter``: the member whose view this is. ``tables``:
    problems with the application tables and events.
    """

    cluster: str
    state: str
    tolerates: int
    rows: tuple[Row, ...]
    reporter: Optional[Node]
    tables: tuple[str, ...]

    @property
    def primary(self) -> Optional[Row]:
        """Return the primary, or the first one in multi-primary mode."""
        return next((each for each in self.rows if each.role == "PRIMARY" and each.state == ONLINE), None)

    @property
    def text(self) -> str:
        not_online = sum(each.state != ONLINE for each in self.rows)
        headline = _STOPPED.get(self.state) or f"Online; {self.tolerates or 'no'} more of its members may fail."
        if self.state == NOT_WRITABLE and any(each.mode == "R/W" for each in self.rows):
            headline = _REFUSES_CLIENTS
        if self.state == OFFLINE and (unread := ", ".join(each.name for each in self.rows if not each.node)):
            return f"{headline} The state of {unread} is unknown."
        return headline + (f" {not_online} of {len(self.rows)} are not online." if not_online else "")

    @property
    def reasons(self) -> list[str]:
        """Return all problems."""
        members = [reason for each in self.rows for reason in each.reasons]
        return [*([self.text] if self.state != OK else []), *members, *self.tables]


def judge(snapshot: Snapshot) -> Status:
    source = snapshot.source
    reporter = source or next((each for each in snapshot.nodes.values() if each.active), None)
    rows = tuple(_rows(snapshot, reporter))
    online = sum(each.state == ONLINE for each in rows)
    tolerates = max(online - len(source.view) // 2 - 1, 0) if source else 0
    if snapshot.apart:
        state = SPLIT_BRAIN
    elif source and _writes_fail(rows):
        state = NOT_WRITABLE
    elif source:
        state = OK + ("" if tolerates else "_NO_TOLERANCE") + ("_PARTIAL" if online < len(rows) else "")
    else:
        state = NO_QUORUM if reporter else OFFLINE if snapshot.nodes else UNREACHABLE
    tables = [each.message for each in preflight.check_tables(source.tables, source.mode)] if source else []
    return Status(snapshot.cluster, state, tolerates, rows, reporter, (*tables, *_events(snapshot)))


def _writes_fail(rows: Sequence[Row]) -> bool:
    """Return whether no primary serves clients. One that only this observer cannot reach may well do so."""
    primaries = [each for each in rows if each.role == "PRIMARY" and each.state == ONLINE]
    return all(each.node and (each.mode != "R/W" or health.refuses_clients(each.node)) for each in primaries)


def _events(snapshot: Snapshot) -> Iterator[str]:
    """Yield warnings about scheduled events that run on no primary, or on several.

    An event is ENABLED or DISABLED only on the member where that statement ran. A clone copies the status.
    """
    online = [each for each in snapshot.nodes.values() if each.has_quorum]
    if not snapshot.source or not snapshot.source.primary:
        return
    nowhere, several = [], []
    for name in sorted(snapshot.source.events):
        running = sum(each.primary and each.events.get(name) == "ENABLED" for each in online)
        if running > 1:
            several.append(name)
        elif not running and not any(each.events.get(name) == "DISABLED" for each in online):
            nowhere.append(name)
    if nowhere:
        yield f"events that are enabled on no primary do not run: {listed(nowhere)}"
    if several:
        yield f"events that are enabled on several primaries run on each: {listed(several)}"


def _rows(snapshot: Snapshot, reporter: Optional[Node]) -> Iterator[Row]:
    peers = {each.address: each for each in reporter.view} if reporter else {}
    instances = snapshot.metadata.instances if snapshot.metadata else ()
    registered = {each.name: each.address for each in instances}
    left = dict.fromkeys([*peers, *(each.address for each in instances)])
    for member in snapshot.members:
        node = snapshot.nodes.get(member.name)
        where = node.address if node else registered.get(member.name, address(member.host, member.replication_port))
        errors = _errors(node, snapshot) if node else [snapshot.silent[member.name].message]
        left.pop(where, None)
        lag = health.lag(node, snapshot) if node and node.state == ONLINE else 0.0
        yield Row(member.name, where, peers.get(where), node, tuple(dict.fromkeys(errors)), lag)
    for where in left:
        yield Row(where, where, peers.get(where), None, ("it belongs to the cluster, but is not among the members",))


def _errors(node: Node, snapshot: Snapshot) -> Iterator[str]:
    source, metadata = snapshot.source, snapshot.metadata
    if node.state != ONLINE:
        yield f"it is {node.state}" + (", and is trying to join" if node.joining else "")
        yield from node.errors
    yield from _write_errors(node, snapshot)
    own = preflight.errant(node, source, snapshot) if source and not node.active else None
    if own and snapshot.trusted(node.uuid) is None:
        # A new primary may not even have received what the rest of the group has.
        for each in snapshot.nodes.values():
            own -= each.holds if each.has_quorum else EMPTY
    if own:
        yield f"it has errant transactions {own}{stand_in.explain(own)}"
    if node.server.writable and not node.primary:
        yield "it is writable, but is not a primary of the group"
    if node.state == ONLINE and node.server.offline_mode:
        yield "offline_mode blocks application connections"
    unlisted = node.active and metadata and metadata.cluster and not metadata.instance(node.uuid)
    if health.is_unregistered(node) and node.primary:
        yield "the cluster's metadata are missing or do not list it, so Router refuses new connections"
    elif unlisted or (health.is_unregistered(node) and source and not health.is_unregistered(source)):
        yield "it is not in the metadata, so Router sends it no traffic"
    if node.connections_full:
        yield health.NO_FREE_CONNECTION
    if node.server.channels:
        yield "it has a replication channel in addition to the group's"
    if wrong := [*preflight.drift(node), *(f"{each} (must be no filter)" for each in node.filters)]:
        yield f"it has {', '.join(wrong)}"


def _write_errors(node: Node, snapshot: Snapshot) -> Iterator[str]:
    """Yield why the member does not commit or apply transactions."""
    if node.disk_full:
        yield f"the disk of {node.disk_full} is full"
    if node.disk_stalled:
        yield f"the disk of {node.disk_stalled} does not respond"
    if node.has_quorum:
        backlog, lag = health.backlog(node, snapshot), health.lag(node, snapshot)
        if health.applies_backlog(node, snapshot):
            yield f"it was elected, and accepts writes once it has applied its backlog of {backlog} transactions"
        elif health.admits_writes(node) and health.commits(node) is False:
            age = health.stopped_for(node)
            yield "no commit has succeeded " + (f"for {format_duration(age, coarse=True)}" if age else "on it yet")
        elif node.primary and not node.server.writable:
            yield "it is the primary, but is read-only"
        elif lag > health.LAGGING:
            yield f"it lags by {format_duration(lag, coarse=True)}, with a backlog of {backlog} transactions"
    instance = snapshot.metadata.instance(node.uuid) if snapshot.metadata else None
    if instance and instance.hidden_for_lag and node.state == ONLINE:
        yield "Router does not use it until it has caught up"
    if node.trouble and node.trouble.cause:
        yield node.trouble.cause
    if node.report:
        yield from node.report.problems
        yield from node.report.host.warnings if node.report.host else ()
    elif node.active and any(each.report for each in snapshot.nodes.values()):
        yield "its group service is not running"


def as_shell(status: Status) -> dict[str, Any]:
    reporter, primary = status.reporter, status.primary
    several = reporter is not None and reporter.mode == MULTI_PRIMARY
    return {
        "clusterName": status.cluster,
        "defaultReplicaSet": {
            "name": "default",
            **({"primary": primary.address} if primary and not several else {}),
            "ssl": reporter.variables.get("ssl_mode") if reporter else None,
            "status": status.state,
            "statusText": status.text,
            "topology": {each.address: _as_shell(each) for each in status.rows},
            "topologyMode": ("Multi-Primary" if several else "Single-Primary") if reporter else None,
            **({"clusterErrors": list(status.tables)} if status.tables else {}),
        },
        "groupInformationSourceMember": reporter.address if reporter else None,
    }


def _as_shell(row: Row) -> dict[str, Any]:
    found: dict[str, Any] = {"address": row.address, "memberRole": row.role, "mode": row.mode, "readReplicas": {}}
    found.update(role="HA", status=row.state)
    if row.peer:
        found["version"] = row.peer.version
    if row.node and row.state == ONLINE:
        minutes, seconds = divmod(row.lag, 60)
        lag = f"{minutes // 60:02.0f}:{minutes % 60:02.0f}:{seconds:09.6f}"
        found["replicationLag"] = lag if row.lag else "applier_queue_applied"
    if row.errors:
        found["instanceErrors"] = list(row.errors)
    return found


def summary(status: Status) -> list[str]:
    width = max(len(each.name) for each in status.rows)
    lines = [f"InnoDB Cluster {status.cluster}: {status.state}. {status.text}"]
    lines += [f"  {each.name:<{width}}  {each.state:<11}  {each.role:<9}  {each.mode}" for each in status.rows]
    return lines + [f"  ! {reason}" for reason in status.reasons if reason != status.text]


def as_result(status: Status) -> dict[str, Any]:
    """Build the result of ``mysql_topology_info`` for a group."""
    primary = status.primary
    return {
        "verdict": f"group_{status.state.lower()}",
        "reasons": status.reasons,
        "primary": primary.name if primary else None,
        "primary_uuid": primary.peer.server_uuid if primary and primary.peer else None,
        "term": None,
        "durability": None,
        "errant": {},
        "servers": {each.name: _server(each) for each in status.rows},
        "summary": summary(status),
        "innodb_cluster": as_shell(status),
    }


def _server(row: Row) -> dict[str, Any]:
    verdict = (row.role if row.state == ONLINE else row.state.strip("()")).lower()
    found: dict[str, Any] = {"verdict": verdict, "reasons": list(row.errors), "answered": row.node is not None}
    if row.node:
        server = row.node.server
        found.update(server_uuid=server.server_uuid, server_id=server.server_id, version=server.version)
        found.update(writable=row.mode == "R/W", gtid_executed=str(server.executed), lag_s=row.lag)
    return found
