"""The notation of distance, such as ``zones=2ms,cities=25ms/10ms/1%,one:three=60ms``, and its meaning. Pure."""

from __future__ import annotations

import itertools
import re
from dataclasses import dataclass

from lab.errors import LabError
from lab.geography import Geography

NONE = "none"
MAX_ROUND_TRIP_MS = 1000
_NUMBER = r"(\d+(?:\.\d+)?)"
_ENTRY = re.compile(rf"(zones|cities|[^:=]+:[^:=]+)={_NUMBER}ms(?:/{_NUMBER}ms(?:/{_NUMBER}%)?)?")


@dataclass(frozen=True)
class Link:
    """A round trip takes ``round_trip_ms`` plus or minus up to ``jitter_ms``. The loss applies to each direction."""

    round_trip_ms: float = 0.0
    jitter_ms: float = 0.0
    loss_percent: float = 0.0

    def __str__(self) -> str:
        return f"{self.round_trip_ms:g}ms/{self.jitter_ms:g}ms/{self.loss_percent:g}%"


def parse(text: str) -> list[tuple[str, Link]]:
    """Return the entries in order, each with the places that it applies to.

    :raises LabError: an entry is malformed or out of range.
    """
    entries = []
    for item in () if text.strip() == NONE else (part.strip() for part in text.split(",")):
        found = _ENTRY.fullmatch(item)
        if not found:
            raise LabError(
                f"distance: cannot parse '{item}'; use {NONE}, or PLACES=ROUND_TRIP[/JITTER[/LOSS]], such as"
                " zones=5ms,cities=25ms/10ms/1%,one:three=60ms"
            )
        link = Link(*(float(number or 0) for number in found.groups()[1:]))
        if not link.jitter_ms <= link.round_trip_ms <= MAX_ROUND_TRIP_MS or link.loss_percent > 100:
            raise LabError(
                f"distance: '{item}' is out of range; the jitter is at most the round trip, the round trip at most"
                f" {MAX_ROUND_TRIP_MS}ms, and the loss at most 100%"
            )
        entries.append((found[1], link))
    return entries


def resolve(text: str, geography: Geography) -> dict[tuple[str, str], Link]:
    """Return the link of each ordered pair of zones that has delay or loss. A later entry overrides an earlier one.

    :raises LabError: the text is invalid, or names an unknown place.
    """
    links = {pair: link for places, link in parse(text) for pair in _pairs(places, geography)}
    return {pair: link for pair, link in sorted(links.items()) if link != Link()}


def _pairs(places: str, geography: Geography) -> list[tuple[str, str]]:
    cities = geography.cities
    every = itertools.permutations(cities, 2)
    if ":" not in places:
        return [(one, other) for one, other in every if (cities[one] == cities[other]) == (places == "zones")]
    here, there = map(geography.zones_named, places.split(":"))
    found = [
        (one, other) for one, other in every if (one in here and other in there) or (one in there and other in here)
    ]
    if not found:
        raise LabError(f"distance: '{places}' is a single zone, and there is no distance within a zone")
    return found
