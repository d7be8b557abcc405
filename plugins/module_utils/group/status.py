# SPDX-License-Identifier: BSD-2-Clause
"""A cluster's status, in the format of MySQL Shell's ``cluster.status()`` and as a short summary. Pure."""

from __future__ import annotations

import dataclasses
from typing import Any, Iterator, Optional

from . import preflight
from .state import MULTI_PRIMARY, OFFLINE, ONLINE, UNREACHABLE, Node, Peer, Snapshot, address

OK, OK_PARTIAL = "OK", "OK_PARTIAL"
OK_NO_TOLERANCE, OK_NO_TOLERANCE_PARTIAL = "OK_NO_TOLERANCE", "OK_NO_TOLERANCE_PARTIAL"
NO_QUORUM, SPLIT_BRAIN = "NO_QUORUM", "SPLIT_BRAIN"
SERVING = (OK, OK_PARTIAL, OK_NO_TOLERANCE, OK_NO_TOLERANCE_PARTIAL)
STATES = (*SERVING, NO_QUORUM, OFFLINE, UNREACHABLE, SPLIT_BRAIN)
MISSING = "(MISSING)"
_STOPPED = {
    NO_QUORUM: "The remaining members have no quorum: commits block.",
    OFFLINE: "Group Replication is not running on any reachable member.",
    UNREACHABLE: "No member is reachable.",
    SPLIT_BRAIN: "Split brain: two groups with the same name accept writes.",
}


@dataclasses.dataclass(frozen=True)
class Row:
    """One member's status. ``peer``: as the group sees it; ``node``: as the member itself reports it."""

    name: str
    address: str
    peer: Optional[Peer]
    node: Optional[Node]
    errors: tuple[str, ...]

    @property
    def state(self) -> str:
        return self.peer.state if self.peer else MISSING

    @property
    def role(self) -> str:
        return "PRIMARY" if self.peer and self.peer.primary else "SECONDARY"

    @property
    def mode(self) -> str:
        if not self.node or self.state != ONLINE or self.node.server.offline_mode:
            return "n/a"
        return "R/W" if self.node.server.writable and self.node.has_quorum else "R/O"


@dataclasses.dataclass(frozen=True)
class Status:
    """A cluster's status.

    ``tolerates``: how many more members may fail at once. ``witness``: the member whose view this is. ``tables``:
    problems with the application tables and events.
    """

    cluster: str
    state: str
    tolerates: int
    rows: tuple[Row, ...]
    witness: Optional[Node]
    tables: tuple[str, ...]

    @property
    def primary(self) -> Optional[Row]:
        """Return the primary, or the first one in multi-primary mode."""
        return next((each for each in self.rows if each.role == "PRIMARY" and each.state == ONLINE), None)

    @property
    def text(self) -> str:
        not_online = sum(each.state != ONLINE for each in self.rows)
        headline = _STOPPED.get(self.state) or f"Online; {self.tolerates or 'no'} more of its members may fail."
        return headline + (f" {not_online} of {len(self.rows)} are not online." if not_online else "")

    @property
    def reasons(self) -> list[str]:
        """Return all problems."""
        members = [f"{each.name}: {error}" for each in self.rows for error in each.errors]
        return [*([self.text] if self.state != OK else []), *members, *self.tables]


def judge(snapshot: Snapshot) -> Status:
    source = snapshot.source
    witness = source or next((each for each in snapshot.nodes.values() if each.active), None)
    rows = tuple(_rows(snapshot, witness))
    online = sum(each.state == ONLINE for each in rows)
    tolerates = max(online - len(source.view) // 2 - 1, 0) if source else 0
    if snapshot.apart:
        state = SPLIT_BRAIN
    elif source:
        state = OK + ("" if tolerates else "_NO_TOLERANCE") + ("_PARTIAL" if online < len(rows) else "")
    else:
        state = NO_QUORUM if witness else OFFLINE if snapshot.nodes else UNREACHABLE
    tables = [each.message for each in preflight.check_tables(source.tables, source.mode)] if source else []
    return Status(snapshot.cluster, state, tolerates, rows, witness, (*tables, *_events(snapshot)))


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
        yield f"events that are enabled on no primary do not run: {preflight.listed(nowhere)}"
    if several:
        yield f"events that are enabled on several primaries run on each: {preflight.listed(several)}"


def _rows(snapshot: Snapshot, witness: Optional[Node]) -> Iterator[Row]:
    peers = {each.address: each for each in witness.view} if witness else {}
    instances = snapshot.metadata.instances if snapshot.metadata else ()
    registered = {each.name: each.address for each in instances}
    left = dict.fromkeys([*peers, *(each.address for each in instances)])
    for member in snapshot.members:
        node = snapshot.nodes.get(member.name)
        where = node.address if node else registered.get(member.name, address(member.host, member.replication_port))
        errors = _errors(node, snapshot) if node else [snapshot.silent[member.name].message]
        left.pop(where, None)
        yield Row(member.name, where, peers.get(where), node, tuple(errors))
    for where in left:
        yield Row(where, where, peers.get(where), None, ("it belongs to the cluster, but is not among the members",))


def _errors(node: Node, snapshot: Snapshot) -> Iterator[str]:
    source, metadata = snapshot.source, snapshot.metadata
    if node.state != ONLINE:
        yield f"it is {node.state}" + (", and is trying to join" if node.joining else "")
        yield from node.errors
    own = preflight.errant(node, source, snapshot) if source and not node.active else None
    if own:
        yield f"it has errant transactions {own}"
    if node.server.writable and not node.primary:
        yield "it is writable, but is not a primary of the group"
    if node.state == ONLINE and node.server.offline_mode:
        yield "offline_mode blocks application connections"
    if node.active and metadata and metadata.cluster and not metadata.instance(node.uuid):
        yield "it is not in the metadata, so Router sends it no traffic"
    if node.server.channels:
        yield "it has a replication channel in addition to the group's"
    if wrong := [*preflight.drift(node), *(f"{each} (must be no filter)" for each in node.filters)]:
        yield f"it has {', '.join(wrong)}"


def as_shell(status: Status) -> dict[str, Any]:
    witness, primary = status.witness, status.primary
    several = witness is not None and witness.mode == MULTI_PRIMARY
    return {
        "clusterName": status.cluster,
        "defaultReplicaSet": {
            "name": "default",
            **({"primary": primary.address} if primary and not several else {}),
            "ssl": witness.variables.get("ssl_mode") if witness else None,
            "status": status.state,
            "statusText": status.text,
            "topology": {each.address: _as_shell(each) for each in status.rows},
            "topologyMode": ("Multi-Primary" if several else "Single-Primary") if witness else None,
            **({"clusterErrors": list(status.tables)} if status.tables else {}),
        },
        "groupInformationSourceMember": witness.address if witness else None,
    }


def _as_shell(row: Row) -> dict[str, Any]:
    found: dict[str, Any] = {"address": row.address, "memberRole": row.role, "mode": row.mode, "readReplicas": {}}
    found.update(role="HA", status=row.state)
    if row.peer:
        found["version"] = row.peer.version
    if row.node and row.state == ONLINE:
        minutes, seconds = divmod(row.node.lag, 60)
        lag = f"{minutes // 60:02.0f}:{minutes % 60:02.0f}:{seconds:09.6f}"
        found["replicationLag"] = lag if row.node.lag else "applier_queue_applied"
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
        found.update(writable=row.mode == "R/W", gtid_executed=str(server.executed), lag_s=row.node.lag)
    return found
