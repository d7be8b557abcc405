"""The zone and city of every host of a routed lab.

Zones are subnets, and fixed. Cities are only names, which each `lab up` may change; it stores them for later commands.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from lab.config import Config, Place
from lab.errors import LabError
from lab.names import short_name
from lab.network import Addresses

ZONE, CITY = "zone", "city"
_FILE = "places.json"


@dataclass(frozen=True)
class Geography:
    """:raises LabError: a zone lies in two cities."""

    places: Mapping[str, Place]

    def __post_init__(self) -> None:
        for host, place in self.places.items():
            if self.cities[place.zone] != place.city:
                raise LabError(
                    f"LAB_ZONES: zone {place.zone} of {host} is in the cities {place.city} and"
                    f" {self.cities[place.zone]}; give the zones different names"
                )

    @property
    def cities(self) -> dict[str, str]:
        """The city of each zone."""
        return {place.zone: place.city for place in self.places.values()}

    def place_of(self, host: str, level: str) -> str:
        """Return the name of the host's zone or city."""
        if short_name(host) not in self.places:
            raise LabError(f"'{host}' is not a lab host; see: make lab-status")
        place = self.places[short_name(host)]
        return place.zone if level == ZONE else place.city

    def neighbors(self, host: str, level: str) -> list[str]:
        """Return all hosts in the host's zone or city, including itself."""
        return [other for other in self.places if self.place_of(other, level) == self.place_of(host, level)]

    def zones_named(self, name: str) -> set[str]:
        """Return the zone of that name, or the zones of the city of that name."""
        in_city = {zone for zone, city in self.cities.items() if city == name}
        if name in self.cities and in_city - {name}:
            raise LabError(f"'{name}' is both a zone and a city; rename one of them in LAB_ZONES")
        if name not in self.cities and not in_city:
            raise LabError(
                f"'{name}' is neither a zone ({', '.join(self.cities)}) nor a city"
                f" ({', '.join(dict.fromkeys(self.cities.values()))})"
            )
        return in_city or {name}


def store(config: Config, where: Addresses, hosts: Iterable[str]) -> None:
    places = {host: [where.zones[host], config.place(host).city] for host in hosts}
    (config.state / _FILE).write_text(json.dumps(places) + "\n")


def load(config: Config, where: Addresses) -> Geography:
    """:raises LabError: the lab is not routed."""
    if not where.routed:
        raise LabError(f"lab {config.name} is one layer-2 network; zones and cities need LAB_ROUTED=yes or LAB_LAYOUT")
    try:
        stored = json.loads((config.state / _FILE).read_text())
    except FileNotFoundError as error:
        raise LabError(f"the places of lab {config.name} are not recorded; run: make lab-up") from error
    return Geography({host: Place(*place) for host, place in stored.items()})
