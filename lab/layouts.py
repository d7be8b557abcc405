"""Named layouts for LAB_LAYOUT. They have the same hosts in the same zones, so one lab can change between them."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

ZONES: Mapping[str, tuple[str, ...]] = {
    "a": ("db1", "db2", "control1", "app1"),
    "b": ("db3", "db4", "control2", "app2"),
    "c": ("db5", "control3", "app3"),
}
DB_HOSTS, K = 5, 2


@dataclass(frozen=True)
class Layout:
    """``cities``: the city of each zone. ``unused``: database hosts that are left out of the inventory."""

    name: str
    cities: Mapping[str, str]
    survives: str
    unused: tuple[str, ...] = ()


THREE_ZONES = Layout("three_zones", {"a": "one", "b": "one", "c": "one"}, "zone")
THREE_CITIES = Layout("three_cities", {"a": "one", "b": "two", "c": "three"}, "city")
TWO_CITIES = Layout("two_cities", {"a": "one", "b": "two", "c": "one"}, "city", unused=("db2",))
LAYOUTS: Mapping[str, Layout] = {layout.name: layout for layout in (THREE_ZONES, THREE_CITIES, TWO_CITIES)}
