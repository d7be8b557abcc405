# SPDX-License-Identifier: BSD-2-Clause
"""The roles of the members in a cluster with a standby city. Pure.

``Member.standby`` divides the members into two sides. The side of the primary is active, and the other consists of read
replicas. So the sides exchange roles when the primary moves, without any change to the inventory.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Iterable, Mapping, Optional, Sequence

from ..errors import HaError
from ..server.state import Member, TermRow, database_servers
from .places import fold

MAX_RPO = 30.0
"""The RPO in seconds above which the status warns."""


def with_roles(members: Sequence[Member], primary: str = "") -> tuple[Member, ...]:
    """Return the members, of which those on the standby side do not acknowledge.

    :param primary: a member's name. Without one, the city that the inventory names is the standby.
    """
    active = next((m.standby for m in members if m.name == primary), False)
    return tuple(m if m.standby == active else dataclasses.replace(m, acknowledges=False) for m in members)


def cities_of(members: Iterable[Member]) -> str:
    """Name the cities of these members' database servers."""
    return ", ".join({fold(m.city): m.city.strip() or "(not set)" for m in database_servers(members)}.values())


def servers_in(city: str, members: Sequence[Member]) -> list[Member]:
    """Return the database servers of a city.

    :raises HaError: ``no_standby_city``, ``unknown_city``.
    """
    if not any(m.standby for m in members):
        raise HaError(
            "no_standby_city",
            "this cluster has no standby city",
            next_step="Nothing was changed. Set mysql_ha_standby_city, and run site (docs/standby.md).",
        )
    found = [m for m in database_servers(members) if fold(city) and fold(m.city) == fold(city)]
    if not found:
        raise HaError(
            "unknown_city",
            f"no database server is in the city {city!r}",
            evidence={"cities": sorted({m.city for m in members if m.city})},
            next_step=f"Set city (mysql_ha_to_city in a playbook) to one of: {cities_of(members)}.",
        )
    return found


def as_status(term: Optional[TermRow], newest: Mapping[str, float]) -> Optional[dict[str, Any]]:
    """Describe the standby city; None if there is none.

    Its RPO is the time by which its most advanced server is behind the most advanced member. It is None if unknown.

    :param newest: by server_uuid, the commit time of each server's last transaction, on the primary's clock.
    """
    if term is None or not term.standbys:
        return None
    reached = max((newest.get(m.server_uuid, 0.0) for m in database_servers(term.standbys)), default=0.0)
    return {
        "city": cities_of(term.standbys),
        "members": [m.name for m in term.standbys],
        "rpo_s": round(max(newest.values()) - reached, 3) if reached and term.primary_uuid in newest else None,
        "moving": any(m.acknowledges for m in term.standbys),
    }


def problem(status: Mapping[str, Any]) -> str:
    """Return what is wrong with the standby city of ``as_status``, if anything."""
    if status.get("moving"):
        return "both cities acknowledge: unless the playbook lossless.mysql_ha.move_city is running, run it again"
    if (rpo := status.get("rpo_s")) is None:
        return f"the RPO of the standby city {status.get('city')} is unknown"
    return f"a forced promotion of {status.get('city')} would lose {rpo:.0f} s of commits" if rpo > MAX_RPO else ""
