# SPDX-License-Identifier: BSD-2-Clause
"""Whether a member that still answers must give up its role. Pure.

A primary on which clients cannot commit is replaced, whatever the cause. ``server/write_stall.py`` has the evidence
that holds the move back in both topologies; this file adds what is particular to a group.
"""

from __future__ import annotations

import dataclasses
from typing import Mapping, Optional, Sequence

from ..server import write_stall
from . import health
from .state import ONLINE, Node, Snapshot, Trouble

DEFAULT_COOLDOWN = 600.0
ROUTER_SILENCE = 4.0
"""Seconds without a query after which a Router no longer counts as using a member. It polls twice a second."""
_REROUTING = 3.0
"""Seconds by which a switchover starts early for Routers that are cut off: their polls wait for two timeouts."""
SWITCH_OVER = "To move the primary now, run the playbook lossless.mysql_ha.switchover."
AWAIT_END = "Wait for it to finish."


def check_router(hosts: str) -> str:
    return f"To see the error, run on {hosts}: journalctl -u 'lossless-mysql-ha-router@*'."


def fail_over(primary: str) -> str:
    return f"Run the playbook lossless.mysql_ha.failover with -e mysql_ha_replace_primary={primary}."


@dataclasses.dataclass(frozen=True)
class Vitals:
    """One member's signs of life.

    :param serves: it is a primary that admits writes.
    :param commits: the number of transactions that it has executed.
    :param reconfiguring: the group is changing its primary or its mode on request.
    :param router_queries: how often the Routers of each host have queried it.
    """

    activity: write_stall.Activity
    serves: bool = True
    commits: int = 0
    heartbeat_state: str = ""
    reconfiguring: bool = False
    router_queries: Mapping[str, int] = dataclasses.field(default_factory=dict)


@dataclasses.dataclass(frozen=True)
class Stall:
    """The state of a primary whose heartbeat is overdue.

    :param since: when it last committed, or last had a reason not to.
    :param last: its newest vitals.
    :param excuse: that reason, if it has one.
    """

    since: float
    last: Optional[Vitals] = None
    excuse: Optional[Trouble] = None

    def after(self, vitals: Optional[Vitals], now: float) -> Stall:
        """Return the stall's state after another sample.

        :param vitals: None if the primary did not answer. Nothing then excuses the stall, and its time keeps running.
        """
        if vitals is None:
            return Stall(self.since, self.last)
        if vitals.reconfiguring:
            return Stall(now, None, Trouble("a switchover or a change of mode waits for running transactions"))
        allowance = write_stall.sync_allowance(self.last.activity, vitals.activity) if self.last else 0.0
        excuse = _excuse(self.last, vitals)
        return Stall(max(self.since, now + allowance) if excuse or allowance else self.since, vitals, excuse)


def _excuse(before: Optional[Vitals], after: Vitals) -> Optional[Trouble]:
    if not after.serves:
        # The status names a read-only setting and a backlog by itself.
        return Trouble("")
    if lock := write_stall.deliberate_lock(after.activity, after.heartbeat_state):
        holder = after.activity.lock
        return Trouble(lock, f"To release the lock, run on the primary: KILL {holder.id}." if holder else "")
    if before and after.commits != before.commits:
        return Trouble("its heartbeat is overdue, but other transactions commit")
    if before and (progress := write_stall.progress(before.activity, after.activity)):
        return Trouble(progress, AWAIT_END)
    return None


def _working_peers(own: Node, snapshot: Snapshot) -> list[Node]:
    return [each for each in health.online_peers(own, snapshot) if not (each.disk_full or each.disk_stalled)]


def _could_commit(own: Node, snapshot: Snapshot) -> list[Node]:
    return [each for each in _working_peers(own, snapshot) if not (each.fitness.differs or each.server.offline_mode)]


def candidates(own: Node, snapshot: Snapshot) -> list[Node]:
    """Return the members that could do better than a primary that commits."""
    return [each for each in _could_commit(own, snapshot) if not each.fitness.damage]


def why_stay(own: Node, snapshot: Snapshot) -> str:
    """Return why an election would not end this primary's stall, or "". The snapshot need not include the primary."""
    found = _could_commit(own, snapshot)
    if not found:
        return "no other member is online with a working disk"
    view = found[0].view
    if not any(each.server_uuid == own.uuid and each.primary for each in view):
        return "the group has another primary"
    if "AFTER" in own.variables.get("consistency", ""):
        applied = {each.uuid for each in _working_peers(own, snapshot) if each.lag <= health.LAGGING}
        if late := [
            each.address for each in view if each.state == ONLINE and each.server_uuid not in {own.uuid, *applied}
        ]:
            return f"with the consistency level AFTER, any primary waits for {', '.join(late)}"
    return ""


def can_be_spared(own: Node, snapshot: Snapshot) -> bool:
    """Return whether a secondary with a hung disk may leave: without it, commits still reach two working disks."""
    return len(_working_peers(own, snapshot)) >= 2


@dataclasses.dataclass(frozen=True)
class Routers:
    """When the Routers of each host last queried each member, by (host, member).

    A Router reads the metadata from the primary, and from a secondary only if that fails.
    """

    queries: Mapping[str, Mapping[str, int]] = dataclasses.field(default_factory=dict)
    seen_at: Mapping[tuple[str, str], float] = dataclasses.field(default_factory=dict)

    def after(self, vitals: Mapping[str, Vitals], now: float) -> Routers:
        seen_at = dict(self.seen_at)
        for name in vitals.keys() & self.queries.keys():
            counts = vitals[name].router_queries
            seen_at.update({(host, name): now for host in counts if counts[host] > self.queries[name].get(host, 0)})
        return Routers({name: each.router_queries for name, each in vitals.items()}, seen_at)

    def using(self, name: str, now: float) -> set[str]:
        return {host for (host, member), at in self.seen_at.items() if member == name and now - at <= ROUTER_SILENCE}

    def last_query(self, name: str) -> float:
        return max((at for (_host, member), at in self.seen_at.items() if member == name), default=0.0)

    def cut_off_from(self, primary: str, now: float) -> set[str]:
        return {host for name in self.queries for host in self.using(name, now)} - self.using(primary, now)


@dataclasses.dataclass(frozen=True)
class Complaint:
    """The trouble of a primary that commits, since when it has lasted, and the members that are free of it."""

    trouble: Trouble
    since: float = 0.0
    better: tuple[str, ...] = ()


def of_routers(primary: str, routers: Routers, watched_since: float, now: float) -> Optional[Complaint]:
    """Name the Routers that are cut off. A move helps only if none reaches the primary, and all reach one member."""
    cut_off = routers.cut_off_from(primary, now)
    if not cut_off or now - watched_since <= ROUTER_SILENCE:
        return None
    hosts = ", ".join(sorted(cut_off))
    cause = f"Router on {hosts} reaches other members, but not this one"
    if routers.using(primary, now):
        return Complaint(Trouble(cause, check_router(hosts)))
    better = tuple(name for name in routers.queries if cut_off <= routers.using(name, now))
    since = max(routers.last_query(primary), watched_since) - _REROUTING
    return Complaint(Trouble(cause, SWITCH_OVER, refuses_clients=True), since, better)


def of_damage(primary: Node, members: Sequence[str]) -> Optional[Complaint]:
    """Complain of a damaged primary. ``candidates`` says which of the members are intact."""
    if not primary.fitness.damage:
        return None
    better = tuple(name for name in members if name != primary.name)
    return Complaint(Trouble(primary.fitness.objection, SWITCH_OVER), 0.0, better)


def of_disk(primary: str, disks: Mapping[str, write_stall.DiskLatency]) -> Optional[Complaint]:
    own = disks[primary]
    better = tuple(name for name, each in disks.items() if own.crawls_beside(each))
    if not better:
        return None
    cause = f"its disk takes {own.typical * 1000:.0f} ms for a sync, and that of {better[0]}"
    return Complaint(Trouble(f"{cause} {disks[better[0]].typical * 1000:.1f} ms", SWITCH_OVER), 0.0, better)
