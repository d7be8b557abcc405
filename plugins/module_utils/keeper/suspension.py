# SPDX-License-Identifier: BSD-2-Clause
"""Decide for how long connections are suspended, instead of reset, while there is no lease. Pure.

``docs/safety.md`` has the argument.
"""

from __future__ import annotations

import dataclasses
import math
from typing import Optional

from . import lease

RESTART_SECONDS = 8.0
"""Seconds for which connections wait for a keeper that restarts."""

_LACKS_EVIDENCE = frozenset({"lease_expired", "server_silent", "starting", "no_lease"})


@dataclasses.dataclass(frozen=True)
class Suspension:
    """Connections that were made to this server in this term are kept until ``until``, on the keeper's clock."""

    until: float = -math.inf
    server_uuid: str = ""
    term: Optional[int] = None

    def seconds_left(self, facts: lease.Facts, timing: lease.Timing) -> float:
        """Return for how many seconds the connections may still be kept; 0 if they must be reset."""
        claim, seen = lease.claim(dataclasses.replace(facts, stopping=False), timing), facts.seen
        if claim.standing != lease.ENTITLED and claim.code not in _LACKS_EVIDENCE:
            return 0.0
        if seen is not None and (seen.server_uuid, seen.term) != (self.server_uuid, self.term):
            return 0.0
        return 0.0 if facts.beat is not None and facts.beat.doubted else max(self.until - facts.now, 0.0)
