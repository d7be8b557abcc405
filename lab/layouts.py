"""Named layouts for LAB_LAYOUT. Those of one companion have the same hosts, so its lab can change between them."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

DISTANCE_COMPANION, STANDBY_COMPANION = "distance", "standby"
_ZONES: Mapping[str, Mapping[str, tuple[str, ...]]] = {
    DISTANCE_COMPANION: {
        "a": ("db1", "db2", "control1", "app1"),
        "b": ("db3", "db4", "control2", "app2"),
        "c": ("db5", "control3", "app3"),
    },
    STANDBY_COMPANION: {
        "a": ("db1", "db2", "db3", "control1", "app1"),
        "b": ("db4", "db5", "db6", "control2", "app2"),
    },
}


@dataclass(frozen=True)
class Layout:
    """``cities``: the city of each zone. ``unused``: database hosts that are left out of the inventory."""

    name: str
    cities: Mapping[str, str]
    survives: str
    unused: tuple[str, ...] = ()
    k: int = 2
    standby_city: str = ""

    @property
    def companion(self) -> str:
        return STANDBY_COMPANION if self.standby_city else DISTANCE_COMPANION

    @property
    def zones(self) -> Mapping[str, tuple[str, ...]]:
        return _ZONES[self.companion]


THREE_ZONES = Layout("three_zones", {"a": "one", "b": "one", "c": "one"}, "zone")
THREE_CITIES = Layout("three_cities", {"a": "one", "b": "two", "c": "three"}, "city")
TWO_CITIES = Layout("two_cities", {"a": "one", "b": "two", "c": "one"}, "city", unused=("db2",))
STANDBY_CITY = Layout("standby_city", {"a": "one", "b": "two"}, "host", k=1, standby_city="two")
LAYOUTS: Mapping[str, Layout] = {each.name: each for each in (THREE_ZONES, THREE_CITIES, TWO_CITIES, STANDBY_CITY)}
DEFAULTS: Mapping[str, Layout] = {each.companion: each for each in (THREE_CITIES, STANDBY_CITY)}
"""By companion."""
