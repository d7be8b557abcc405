# SPDX-License-Identifier: GPL-3.0-or-later
"""Hosts, their places, and the links between them."""

from __future__ import annotations

from collections.abc import Collection, Mapping

NEAR, FAR = 0.002, 0.025
"""Seconds for a round trip within a city, and between two."""

Partition = tuple[frozenset[str], frozenset[str]]


class Network:
    """``places``: the city and zone of each host. ``off``: the hosts without power.

    ``one_way``: links of a partition on which established connections still deliver, from sender to recipient.
    """

    def __init__(self, places: Mapping[str, tuple[str, str]]) -> None:
        self.places = places
        self.off: set[str] = set()
        self.one_way: set[tuple[str, str]] = set()
        self._partitions: list[Partition] = []
        self._cut: set[tuple[str, str]] = set()

    @property
    def is_partitioned(self) -> bool:
        return bool(self._cut)

    def reaches(self, one: str, other: str) -> bool:
        return one not in self.off and other not in self.off and (one, other) not in self._cut

    def delivers(self, sender: str, recipient: str) -> bool:
        powered = sender not in self.off and recipient not in self.off
        return self.reaches(sender, recipient) or (powered and (sender, recipient) in self.one_way)

    def round_trip(self, one: str, other: str) -> float:
        return NEAR if self.places[one][0] == self.places[other][0] else FAR

    def around(self, host: str, level: str) -> list[str]:
        """Return the hosts that share a host's ``city`` or ``zone``, or only that ``host``."""
        if level == "host":
            return [host]
        depth = 1 if level == "city" else 2
        return [name for name, place in self.places.items() if place[:depth] == self.places[host][:depth]]

    def partition(self, one: Collection[str], other: Collection[str]) -> Partition:
        """Drop all packets between two sets of hosts, until ``heal``."""
        self._partitions.append((frozenset(one), frozenset(other)))
        self._update()
        return self._partitions[-1]

    def heal(self, partition: Partition) -> None:
        self._partitions.remove(partition)
        self._update()

    def _update(self) -> None:
        pairs = {(a, b) for one, other in self._partitions for a in one for b in other if a != b}
        self._cut = pairs | {(b, a) for a, b in pairs}
