# SPDX-License-Identifier: BSD-2-Clause
"""Failure domains (hosts, zones and cities), and the round-trip times between them. Pure."""

from __future__ import annotations

import dataclasses
from typing import Any, Iterable, Mapping, Optional, Protocol, Sequence

from ..errors import HaError
from ..units import parse_duration

HOST, ZONE, CITY = "host", "zone", "city"
DISTANCES = ("within a host", "within a zone", "between zones", "between cities")
"""How far apart two servers can be, nearest first."""

_LONGEST_MS = 60_000.0


class Located(Protocol):
    """A database server or a manager."""

    @property
    def name(self) -> str: ...

    @property
    def host(self) -> str: ...

    @property
    def zone(self) -> str: ...

    @property
    def city(self) -> str: ...


Key = tuple[str, ...]
"""Identifies a place: ``(address,)``, ``(city, zone)`` or ``(city,)``, in the form of ``fold``."""


def fold(name: str) -> str:
    """Return the form in which names of places are compared. A no-break space must not make a second city."""
    return " ".join(name.split()).casefold()


def key_of(level: str, server: Located) -> Key:
    """Return the server's host, zone or city. Zones are scoped to their city, and unnamed places count as one."""
    if level == HOST:
        return (fold(server.host),)
    return (fold(server.city), fold(server.zone)) if level == ZONE else (fold(server.city),)


def label_of(level: str, server: Located) -> str:
    """Return the name of the server's host, zone or city, as the user wrote it."""
    if level == HOST:
        return server.name
    city, zone = server.city.strip(), server.zone.strip() or "(not set)"
    if level == CITY:
        return city or "(not set)"
    return f"{city}/{zone}" if city else zone


def distance(one: Located, other: Located) -> int:
    """Return the distance of two servers as an index into ``DISTANCES``."""
    levels = (HOST, ZONE, CITY)
    return next((n for n, level in enumerate(levels) if key_of(level, one) == key_of(level, other)), len(levels))


def parse_milliseconds(value: Any) -> Optional[float]:
    """Convert ``25``, ``25ms``, ``25 ms``, ``0.025 s`` or ``300us`` to milliseconds. Return None for anything else."""
    milliseconds = parse_duration(value, "ms")
    return round(milliseconds, 3) if milliseconds is not None and milliseconds <= _LONGEST_MS else None


@dataclasses.dataclass(frozen=True)
class RoundTrips:
    """Round-trip times in milliseconds, by pair of cities or zones. A single place: between any two servers in it."""

    times: Mapping[frozenset[Key], float] = dataclasses.field(default_factory=dict)

    def between(self, one: Located, other: Located) -> Optional[float]:
        """Return the time of the most specific entry that applies, or None. Of two such entries the longer counts."""
        if distance(one, other) == 0:
            return 0.0
        for levels in (((ZONE, ZONE),), ((ZONE, CITY), (CITY, ZONE)), ((CITY, CITY),)):
            pairs = (frozenset((key_of(first, one), key_of(second, other))) for first, second in levels)
            found = [self.times[pair] for pair in pairs if pair in self.times]
            if found:
                return max(found)
        return None


def parse_round_trips(entries: Iterable[Mapping[str, Any]], servers: Sequence[Located]) -> RoundTrips:
    """Resolve entries of the form ``{between: [place, place], rtt: time}`` against the places of the servers.

    :raises HaError: ``round_trip_invalid``.
    """
    times: dict[frozenset[Key], float] = {}
    for entry in entries:
        names = [str(name) for name in entry["between"]]
        subject = f"the round trip between {' and '.join(names) or 'no places'}"
        if len(names) not in (1, 2):
            raise _invalid(f"{subject} names {len(names)} places", "Name two places, or one for the time within it.")
        milliseconds = parse_milliseconds(entry["rtt"])
        if milliseconds is None:
            raise _invalid(f"{subject} is {entry['rtt']!r}", "Give a time from 0 to 60 s, such as 25 ms.")
        pair = frozenset(_resolve(name, servers, subject) for name in names)
        if times.setdefault(pair, milliseconds) != milliseconds:
            raise _invalid(f"{subject} is both {times[pair]:g} ms and {milliseconds:g} ms", "Remove one of the two.")
    return RoundTrips(times)


def _resolve(name: str, servers: Sequence[Located], subject: str) -> Key:
    """Return the place of this name: a city, ``city/zone``, or a zone whose name only one city has."""
    cities = [server for server in servers if server.city.strip()]
    zones = [server for server in servers if server.zone.strip()]
    wanted = _compact(name)
    found = (
        {key_of(CITY, server) for server in cities if _compact(server.city) == wanted}
        or {key_of(ZONE, server) for server in zones if _compact(label_of(ZONE, server)) == wanted}
        or {key_of(ZONE, server) for server in zones if _compact(server.zone) == wanted}
    )
    if len(found) == 1:
        return next(iter(found))
    known = sorted({*(label_of(CITY, server) for server in cities), *(label_of(ZONE, server) for server in zones)})
    raise _invalid(
        f"{subject} names {name!r}, which is {'a zone in several cities' if found else 'no city or zone of a host'}",
        f"Use one of: {', '.join(known)}." if known else "Set mysql_ha_city and mysql_ha_zone on the hosts.",
    )


def _compact(name: str) -> str:
    return "/".join(fold(part) for part in name.split("/"))


def _invalid(message: str, next_step: str) -> HaError:
    return HaError("round_trip_invalid", message, next_step=f"Correct round_trips (mysql_ha_round_trips). {next_step}")
