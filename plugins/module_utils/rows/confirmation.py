# SPDX-License-Identifier: BSD-2-Clause
"""Decide when a mismatch between two live servers is a confirmed difference. Pure.

Each round reads the primary, waits until the replica has applied all that the primary had executed, and reads the
replica. One match settles a row. A difference is confirmed after enough consecutive mismatches during which the
primary's value did not change. ``CONFIRMED_BY`` gives two rounds with the row unchanged before and after them. One is
not enough, because a commit is visible shortly before its GTID is in gtid_executed. A row that alternates between two
states (a flag, or a key that is inserted and deleted) can falsely appear unchanged, with a probability of one in four
per round, so rows under concurrent writes need more rounds.
"""

from __future__ import annotations

from typing import Generic, Hashable, Mapping, NamedTuple, Optional, TypeVar

CONFIRMED_BY = 3
ROW_PAUSES = (0.0, 0.01, 0.02, 0.03, 0.05, 0.05, 0.08, 0.08, 0.13, 0.13, 0.21, 0.21, 0.34, 0.34)
"""Seconds before each round of row checks. The intervals are irregular so that no writer stays in step."""
ROW_CONFIRMED_BY = 12
"""Rounds for single rows, spanning about a second. Of 17 million rows that constantly alternate between two states,
about one would be falsely confirmed as different."""

Answer = Mapping[str, str]
"""A server's result: by row identity, the content that must match on both servers."""


class Mismatch(NamedTuple):
    """An unresolved mismatch: the content on the primary, on the replica, and the count of consecutive rounds."""

    on_primary: Optional[str]
    on_replica: Optional[str]
    times: int


K = TypeVar("K", bound=Hashable)


class MismatchTracker(Generic[K]):
    """Tracks the mismatches of one batch across rounds."""

    def __init__(self, confirmed_by: int = 0) -> None:
        self._confirmed_by = confirmed_by or CONFIRMED_BY
        self.open: Optional[dict[K, Mismatch]] = None

    def see(self, on_primary: Mapping[K, str], on_replica: Mapping[K, str]) -> None:
        """Record one round: the primary's result, and the replica's result after it caught up."""
        left = {}
        for identity in {*on_primary, *on_replica} if self.open is None else self.open:
            primary_content, replica_content = on_primary.get(identity), on_replica.get(identity)
            if primary_content != replica_content:
                earlier = (self.open or {}).get(identity)
                times = earlier.times + 1 if earlier and earlier.on_primary == primary_content else 1
                left[identity] = Mismatch(primary_content, replica_content, times)
        self.open = left

    @property
    def settled(self) -> bool:
        return self.open is not None and all(each.times >= self._confirmed_by for each in self.open.values())

    @property
    def different(self) -> dict[K, Mismatch]:
        return {identity: each for identity, each in (self.open or {}).items() if each.times >= self._confirmed_by}

    @property
    def unstable(self) -> dict[K, Mismatch]:
        """Return the mismatches that kept changing and are not confirmed."""
        return {identity: each for identity, each in (self.open or {}).items() if each.times < self._confirmed_by}
