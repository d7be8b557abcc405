# SPDX-License-Identifier: BSD-2-Clause
"""Decide what follows from sessions that acknowledge without being registered. Pure; see ``docs/safety.md``."""

from __future__ import annotations

import dataclasses
import math
from typing import Sequence

from ..server.acknowledgers import DumpThread

REMEMBERED = 150.0
"""Seconds for which a foreign session is reported, and another one counts as its return. MySQL retries after 60 s."""
SHORTEST_WAIT = 5.0
"""A client that has returned is expected again for twice its absence, and at least for so many seconds."""


@dataclasses.dataclass(frozen=True)
class Sightings:
    """The foreign sessions that were seen last, and when.

    ``uncovered``: the members have acknowledged no heartbeat since, so they may lack a commit that has returned.
    """

    sessions: tuple[DumpThread, ...] = ()
    at: float = -math.inf
    expected_until: float = -math.inf
    uncovered: bool = False

    def seen(self, foreign: Sequence[DumpThread], now: float) -> Sightings:
        """Add the result of a scan."""
        if not foreign:
            return self
        until = self.expected_until
        if self.is_recent(now) and set(foreign) - set(self.sessions):
            until = max(until, now + max(2 * (now - self.at), SHORTEST_WAIT))
        return Sightings(tuple(foreign), now, until, uncovered=True)

    def is_recent(self, now: float) -> bool:
        return now - self.at <= REMEMBERED or self.expects_return(now)

    def expects_return(self, now: float) -> bool:
        return now < self.expected_until

    def affects(self, began: float) -> bool:
        """Return whether a foreign session may have acknowledged a commit whose first scan began at that time."""
        return self.at >= began or self.expects_return(began)


def missed_a_session(before: Sequence[DumpThread], after: Sequence[DumpThread], ended: int) -> bool:
    """Return whether a dump thread may have begun and ended between two scans, during which ``ended`` ones ended."""
    return ended != len({each.id for each in before} - {each.id for each in after})
