# SPDX-License-Identifier: BSD-2-Clause
"""What to change so that a layout survives the loss of any host, zone or city without an operator. Pure.

A change of servers is proposed only after the planner has accepted the changed layout. It never reduces the number of
guaranteed copies.
"""

from __future__ import annotations

import dataclasses
import itertools
from typing import Iterator, Optional

from ..server.dialect import MAX_COPIES
from ..server.state import Member
from . import durability, places
from .layout import OTHER_CITY, Layout, Place, loses_all_managers, losses, places_of
from .places import CITY, HOST, ZONE


@dataclasses.dataclass(frozen=True)
class Change:
    """A changed layout. ``removed``: members that leave the quorum where they are. ``targets``: where servers join."""

    layout: Layout
    removed: tuple[str, ...]
    targets: tuple[str, ...]


def advise(layout: Layout, level: str) -> list[str]:
    """Return the steps after which every loss at this level is survived automatically; none if it already is."""
    if all(loss.automatic for loss in losses(layout, level)):
        return []
    if level != HOST and not any(places.key_of(level, m)[-1] for m in layout.members):
        return [f"Set mysql_ha_{level} on every host: servers without one count as being in the same {level}."]
    change = smallest_change(layout, level)
    steps = list(_server_steps(layout, change, level)) if change else []
    if not layout.group:
        steps += _manager_steps(change.layout if change else layout, level)
    return steps


def smallest_change(layout: Layout, level: str) -> Optional[Change]:
    """Return the change with the fewest servers added or moved that suffices, given a manager; None if none is needed.

    Servers are added to the emptiest places first, so another arrangement may need fewer.
    """
    unattended = dataclasses.replace(layout, managers=None, stay_in_city=False)
    if _survives(unattended, level):
        return None
    if layout.group:
        trials = [(layout.k, limit) for limit in range(durability.MAX_GROUP_SIZE // 2, 0, -1)]
    else:
        trials = [(k, durability.guaranteed_copies(k)) for k in (layout.k, MAX_COPIES)]
    changes = [_change(dataclasses.replace(unattended, k=k), level, limit) for k, limit in trials]
    fitting = [c for c in changes if not layout.group or len(c.layout.members) <= durability.MAX_GROUP_SIZE]
    best = min(fitting or changes, key=lambda c: (max(len(c.removed), len(c.targets)), len(c.layout.voters)))
    restored = dataclasses.replace(best.layout, managers=layout.managers, stay_in_city=layout.stay_in_city)
    return dataclasses.replace(best, layout=restored)


def _survives(layout: Layout, level: str) -> bool:
    return len(layout.voters) > layout.waits_for and all(loss.automatic for loss in losses(layout, level))


def _voters_in(layout: Layout, place: Place) -> list[Member]:
    return [m for m in place.members if m in layout.voters]


def _change(layout: Layout, level: str, limit: int) -> Change:
    """Leave at most ``limit`` voters in each place with a possible primary, then add servers until that suffices."""
    removed = [m for place in places_of(layout, level) for m in _surplus(layout, place, limit)]
    layout = dataclasses.replace(layout, members=tuple(m for m in layout.members if m not in removed))
    targets: list[str] = []
    while not _survives(layout, level):
        server, target = _new_server(layout, level, limit)
        layout = dataclasses.replace(layout, members=(*layout.members, server))
        targets.append(target)
    return Change(layout, tuple(m.name for m in removed), tuple(targets))


def _surplus(layout: Layout, place: Place, limit: int) -> list[Member]:
    """Return the voters above the limit. Those that stay can be promoted and are in different zones, if possible."""
    voters = _voters_in(layout, place)
    if not any(m in layout.primaries for m in voters):
        return []
    zones = [places.key_of(ZONE, m) for m in voters]
    order = sorted(range(len(voters)), key=lambda i: (voters[i] not in layout.primaries, zones[:i].count(zones[i])))
    return [voters[i] for i in sorted(order[limit:])]


def _new_server(layout: Layout, level: str, limit: int) -> tuple[Member, str]:
    """Return a server in the emptiest place that has room, or else in a new place, and the name of that place."""
    taken = {places.fold(name) for m in layout.members for name in (m.name, m.host, m.zone, m.city)}
    name = _unused("new server", taken)
    first = layout.primaries[0]
    if level == HOST:
        return Member(name, name, zone=first.zone, city=first.city), "a host of its own"
    emptiest = min(places_of(layout, level), key=lambda place: len(_voters_in(layout, place)))
    if len(_voters_in(layout, emptiest)) < limit:
        there = emptiest.members[0]
        server = Member(name, name, zone=there.zone if level == ZONE else name, city=there.city)
    elif level == ZONE:
        server = Member(name, name, zone=_unused("new zone", taken), city=first.city)
    else:
        server = Member(name, name, zone=name, city=_unused("new city", taken))
    return server, places.label_of(level, server)


def _unused(prefix: str, taken: set[str]) -> str:
    return next(name for name in (f"<{prefix} {number}>" for number in itertools.count(1)) if name not in taken)


def _server_steps(layout: Layout, change: Change, level: str) -> Iterator[str]:
    where = "" if level == HOST else f"{level} "
    for name, target in itertools.zip_longest(change.removed, change.targets):
        if name and target:
            excluded = name in layout.never or all(m.name != name for m in layout.primaries)
            yield f"Move {name} to {where}{target}{', and allow its promotion' if excluded else ''}."
        elif name:
            yield f"Remove {name}." if layout.group else f"Make {name} a read replica (mysql_ha_acknowledges: false)."
        else:
            yield f"Add a server {'on' if level == HOST else 'in'} {where}{target}."
    if change.layout.k != layout.k:
        yield f"Set mysql_ha_wait_for_replica_count to {change.layout.k}."


def _manager_steps(layout: Layout, level: str) -> Iterator[str]:
    exposed = [
        place
        for place in places_of(layout, level)
        if loses_all_managers(layout, place) and any(m in layout.primaries for m in place.members)
    ]
    unplaced = [m.name for m in layout.managers or () if level != HOST and not places.key_of(level, m)[-1]]
    if layout.managers == ():
        yield "Add hosts to the group mysql_manager, with automatic failover on and dry run off."
    elif len(exposed) > 1 or (exposed and unplaced):
        variables = "mysql_ha_city" if level == CITY else "mysql_ha_city and mysql_ha_zone"
        names = ", ".join(m.name for m in layout.managers or ())
        yield f"Set {variables} for {names}, and run managers in at least two {'cities' if level == CITY else 'zones'}."
    elif exposed:
        yield f"Add a manager outside {level} {exposed[0].name}."
    if any(OTHER_CITY in loss.causes for loss in losses(layout, level)):
        yield "Remove the manager's setting other_city: approve, if it may leave the primary's city by itself."
