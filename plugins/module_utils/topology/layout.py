# SPDX-License-Identifier: BSD-2-Clause
"""The layout planner: what the loss of each host, zone and city does to a healthy cluster, for each primary. Pure.

A lost place fails at once and completely. The quorum sizes come from ``durability.py``.
``tests/unit/topology/test_layout_failover.py`` compares the answers with the manager's verdicts and the real failover.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Iterator, Mapping, Optional, Sequence

from ..errors import HaError
from ..server.state import Member, database_servers
from . import durability, places, standby
from .places import CITY, HOST, RoundTrips

CONTINUE, FAILOVER, OPERATOR, BLOCKED = "continue", "failover", "operator", "blocked"
"""What happens to writes: they continue, resume after an automatic failover, resume after an operator's lossless
failover, or no failover restores them.
"""

TOO_FEW_REPLICAS, NO_QUORUM, NO_MAJORITY = "too_few_replicas", "no_quorum", "no_majority"
NO_DATABASE = "no_database"
"""Why writes are blocked."""

NO_CANDIDATE, K_TOO_HIGH, NO_MANAGER, OTHER_CITY = "no_candidate", "k_too_high", "no_manager", "other_city"
"""Why a failover needs an operator."""


@dataclasses.dataclass(frozen=True)
class Manager:
    """A host whose manager may fail the cluster over."""

    name: str
    host: str = ""
    zone: str = ""
    city: str = ""

    def may_be_lost_with(self, level: str, member: Member) -> bool:
        """Return whether this host may fail together with the member's host, zone or city.

        If its own zone or city is not set, it may be in any.
        """
        if self.name == member.name or places.fold(self.host or self.name) == places.fold(member.host):
            return True
        pairs = zip(places.key_of(level, self), places.key_of(level, member))
        return level != HOST and all(own in ("", other) for own, other in pairs)


@dataclasses.dataclass(frozen=True)
class Layout:
    """A cluster's servers, and the settings that decide how it responds to a loss.

    ``managers``: None if their locations are unknown; one is then assumed to survive. ``lower_k``: the manager may
    lower k. ``stay_in_city``: it promotes no server outside the old primary's city. It elects the members of
    ``preferred_zone`` first, and those in ``never`` not at all. ``group``: an InnoDB Cluster, to which neither k nor
    the manager applies. ``after_move``: the members in the roles that they have once the standby city is active.
    """

    members: tuple[Member, ...]
    k: int = 1
    managers: Optional[tuple[Manager, ...]] = None
    lower_k: bool = False
    stay_in_city: bool = False
    preferred_zone: str = ""
    never: tuple[str, ...] = ()
    group: bool = False
    round_trips: RoundTrips = dataclasses.field(default_factory=RoundTrips)
    after_move: tuple[Member, ...] = ()

    @property
    def moved(self) -> Layout:
        return dataclasses.replace(self, members=self.after_move, after_move=self.members)

    @property
    def voters(self) -> tuple[Member, ...]:
        """Return the members that count in the quorum: all but the read replicas."""
        return tuple(m for m in self.members if self.group or m.acknowledges)

    @property
    def primaries(self) -> tuple[Member, ...]:
        """Return the members that can be the primary."""
        return tuple(m for m in self.members if self.group or m.promotable)

    @property
    def waits_for(self) -> int:
        """Return how many other servers must confirm a commit."""
        return durability.majority(len(self.members)) - 1 if self.group else self.k


@dataclasses.dataclass(frozen=True)
class Place:
    """A host, zone or city, with its members."""

    level: str
    name: str
    members: tuple[Member, ...]


@dataclasses.dataclass(frozen=True)
class Commit:
    """The network cost of a commit: one round trip to ``replica``, the slowest server that it must wait for.

    ``distance``: an index into ``places.DISTANCES``. ``milliseconds``: None if the round-trip time is not given.
    """

    replica: str
    distance: int
    milliseconds: Optional[float]


@dataclasses.dataclass(frozen=True)
class Loss:
    """The effect of losing one place while ``primary`` is the primary.

    ``data_safe``: the remaining servers certainly have every acknowledged transaction. ``causes``: why writes do not
    resume by themselves. Unless they are blocked, ``k``, ``reserve`` (how many more replicas may fail before commits
    block) and ``commit`` describe the cluster afterwards; ``commit`` for the slowest server that may be elected.
    """

    place: Place
    primary: str
    data_safe: bool
    writes: str
    causes: tuple[str, ...] = ()
    k: Optional[int] = None
    reserve: Optional[int] = None
    commit: Optional[Commit] = None

    @property
    def automatic(self) -> bool:
        return self.writes in (CONTINUE, FAILOVER)


def build_layout(options: Mapping[str, Any]) -> Layout:
    """Build and validate a layout from the options of ``mysql_layout_info``.

    :raises HaError: ``layout_invalid``, ``round_trip_invalid``.
    """
    members = tuple(Member(**entry) for entry in options["servers"])
    given = options["managers"]
    managers = None if given is None else tuple(Manager(**entry) for entry in given)
    layout = Layout(
        members=standby.with_roles(members),
        after_move=next((standby.with_roles(members, m.name) for m in members if m.standby), ()),
        k=options["acknowledgements"],
        managers=managers,
        lower_k=options["lower_k"] == "to_remaining",
        stay_in_city=options["other_city"] == "approve",
        preferred_zone=options["preferred_zone"],
        never=tuple(options["never"]),
        group=options["innodb_cluster"],
        round_trips=places.parse_round_trips(options["round_trips"], (*members, *(managers or ()))),
    )
    for message, next_step in (*_problems(layout), *(_problems(layout.moved) if layout.after_move else ())):
        raise HaError("layout_invalid", f"cannot plan this layout: {message}", next_step=next_step)
    return layout


def _problems(layout: Layout) -> Iterator[tuple[str, str]]:
    """Yield each problem that makes the layout impossible to deploy, with its fix."""
    names = [m.name for m in layout.members]
    if not names or len(set(names)) < len(names):
        yield f"the servers are {', '.join(names) or 'missing'}", "List each server once, with a unique name."
    unknown = sorted(set(layout.never) - set(names))
    if unknown:
        yield f"never names servers that are not members: {', '.join(unknown)}", "List only members in never."
    first_on_host = {places.key_of(HOST, m): m for m in reversed(layout.members)}
    for member in layout.members:
        first = first_on_host[places.key_of(HOST, member)]
        if places.key_of(places.ZONE, first) != places.key_of(places.ZONE, member):
            yield (
                f"{first.name} and {member.name} have the address {member.host}, but different locations",
                "Give them the same zone and city, or set mysql_ha_address to each one's own address.",
            )
    if layout.group:
        special = ", ".join(m.name for m in database_servers(layout.members) if m.promotion_obstacle)
        if special:
            yield (
                f"an InnoDB Cluster may elect any member, but {special} must not be promoted",
                "Remove mysql_ha_never_promote and mysql_ha_replication_delay.",
            )
        if any(m.witness for m in layout.members):
            yield "an InnoDB Cluster has no witnesses", "Remove the hosts from the group mysql_witness."
        if len(layout.members) > durability.MAX_GROUP_SIZE:
            yield f"an InnoDB Cluster has at most {durability.MAX_GROUP_SIZE} members", "Remove some."
        return
    delayed = ", ".join(m.name for m in layout.voters if m.replication_delay)
    if delayed:
        yield f"a delayed replica must not acknowledge: {delayed}", "Set mysql_ha_acknowledges to false for it."
    if not layout.primaries:
        yield "every member is a read replica or marked never_promote", "Let at least one be promoted."
    n = len(layout.voters) - 1
    if not 1 <= layout.k <= n:
        yield (
            f"k={layout.k} with {n} semi-sync replicas",
            "Set k (mysql_ha_wait_for_replica_count) between 1 and the number of semi-sync replicas, or add replicas.",
        )


def places_of(layout: Layout, level: str) -> tuple[Place, ...]:
    """Return the hosts, zones or cities that have a member, in the order of the members."""
    found: dict[places.Key, list[Member]] = {}
    for member in layout.members:
        found.setdefault(places.key_of(level, member), []).append(member)
    return tuple(Place(level, places.label_of(level, inside[0]), tuple(inside)) for inside in found.values())


def losses(layout: Layout, level: str) -> tuple[Loss, ...]:
    """Return the effect of losing each place of a level, for each possible primary."""
    return tuple(assess_loss(layout, p, place) for place in places_of(layout, level) for p in layout.primaries)


def assess_loss(layout: Layout, primary: Member, place: Place) -> Loss:
    """Return the effect of losing one place."""
    lost = {m.name for m in place.members}
    left = [m for m in layout.voters if m.name not in lost]
    if layout.group:
        return _group_loss(layout, primary, place, left)
    if primary.name in lost:
        return _primary_loss(layout, primary, place, left)
    if len(left) - 1 < layout.k:
        # lower_k does not help: it applies only to a failover, and the manager starts none for a live primary.
        return Loss(place, primary.name, True, BLOCKED, (TOO_FEW_REPLICAS,))
    commit = commit_cost(layout, primary, left, layout.k)
    return Loss(place, primary.name, True, CONTINUE, (), layout.k, len(left) - 1 - layout.k, commit)


def _primary_loss(layout: Layout, primary: Member, place: Place, left: Sequence[Member]) -> Loss:
    n = len(layout.voters) - 1
    safe = len(left) >= durability.freeze_required(n, layout.k)
    if left and not database_servers(left):
        return Loss(place, primary.name, False, BLOCKED, (NO_DATABASE,))
    if len(left) < durability.locks_required(n, layout.k):
        return Loss(place, primary.name, safe, BLOCKED, (NO_QUORUM,))
    k = min(layout.k, len(left) - 1)
    if not k:
        return Loss(place, primary.name, safe, BLOCKED, (TOO_FEW_REPLICAS,))
    candidates = [m for m in left if m.promotable and m.name not in layout.never]
    nearby = [m for m in candidates if places.key_of(CITY, m) == places.key_of(CITY, primary)]
    obstacles = (
        (NO_CANDIDATE, not candidates),
        (K_TOO_HIGH, k < layout.k and not layout.lower_k),
        (NO_MANAGER, loses_all_managers(layout, place)),
        (OTHER_CITY, layout.stay_in_city and bool(candidates) and not nearby),
    )
    causes = tuple(cause for cause, applies in obstacles if applies)
    electable = nearby if layout.stay_in_city and nearby else candidates or database_servers(left)
    commit = _slowest([commit_cost(layout, m, left, k) for m in _preferred(layout, primary, electable)])
    return Loss(place, primary.name, safe, OPERATOR if causes else FAILOVER, causes, k, len(left) - 1 - k, commit)


def _preferred(layout: Layout, primary: Member, candidates: Sequence[Member]) -> list[Member]:
    """Return the candidates that ``failover/election.py`` ranks first. Among them, replication progress decides."""

    def rank(member: Member) -> tuple[bool, int, bool]:
        preferred = bool(layout.preferred_zone) and places.fold(member.zone) == places.fold(layout.preferred_zone)
        return preferred, member.priority, places.key_of(CITY, member) == places.key_of(CITY, primary)

    best = max(rank(m) for m in candidates)
    return [m for m in candidates if rank(m) == best]


def _group_loss(layout: Layout, primary: Member, place: Place, left: Sequence[Member]) -> Loss:
    """Return what the loss of a place does to an InnoDB Cluster, in which the members ``left`` survive.

    Without a majority, ``group/recovery.py`` proves nothing until every member is back.
    """
    if len(left) < durability.majority(len(layout.members)):
        return Loss(place, primary.name, False, BLOCKED, (NO_MAJORITY,))
    # The group expels the lost members, and then counts its majority among the others.
    majority = durability.majority(len(left))
    stays = primary in left
    commit = _slowest([commit_cost(layout, m, left, majority - 1) for m in ([primary] if stays else left)])
    return Loss(place, primary.name, True, CONTINUE if stays else FAILOVER, (), None, len(left) - majority, commit)


def loses_all_managers(layout: Layout, place: Place) -> bool:
    """Return whether no manager is certain to survive the loss of a place."""
    return layout.managers is not None and all(
        any(manager.may_be_lost_with(place.level, member) for member in place.members) for manager in layout.managers
    )


def commit_cost(layout: Layout, primary: Member, voters: Sequence[Member], count: int) -> Commit:
    """Return the cost of a commit that waits for ``count`` of the other voters, to which it is sent in parallel.

    Where a round-trip time is missing, a zone is taken to be nearer than another zone, and that than another city.
    """
    costs = [
        Commit(m.name, places.distance(primary, m), layout.round_trips.between(primary, m))
        for m in voters
        if m.name != primary.name
    ]
    return _ranked(costs, count) if count else Commit(primary.name, 0, 0.0)


def _slowest(costs: Sequence[Commit]) -> Commit:
    return _ranked(costs, len(costs))


def _ranked(costs: Sequence[Commit], rank: int) -> Commit:
    """Return the cost of this rank, counted from 1 for the fastest; without a time if a missing one could change it."""
    unknown = {cost.distance for cost in costs if cost.milliseconds is None}
    found = sorted(costs, key=lambda c: (c.distance if unknown else 0, c.milliseconds or 0.0, c.distance))[rank - 1]
    return dataclasses.replace(found, milliseconds=None) if found.distance in unknown else found
