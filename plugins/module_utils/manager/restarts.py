# SPDX-License-Identifier: BSD-2-Clause
"""What the polls show of members that restart, for the policy. Pure."""

from __future__ import annotations

import dataclasses
from typing import Mapping, Optional, Union

from ..server.state import REFUSED, TermRow
from .sample import PollFailure, Sample


@dataclasses.dataclass(frozen=True)
class Restarts:
    """When the members of a cluster came back after restarts. Times are epoch seconds.

    ``returned_at``: when a member last became reachable. ``booting_since``: since when the primary's host has been up
    without its mysqld, while all reachable semi-sync replicas have restarted too, as after a power loss.
    """

    reachable: Optional[frozenset[str]] = None
    returned_at: float = 0.0
    booting_since: Optional[float] = None


def update(
    known: Restarts,
    term: Optional[TermRow],
    answers: Mapping[str, Union[Sample, PollFailure]],
    primary: str,
    now: float,
) -> Restarts:
    """Add one round of polls."""
    samples = {name: answer for name, answer in answers.items() if isinstance(answer, Sample)}
    returned = known.reachable is not None and samples.keys() - known.reachable
    failure, booting = answers.get(primary), False
    if term is not None and isinstance(failure, PollFailure) and failure.kind == REFUSED:
        registered = {m.server_uuid for m in term.acknowledging_servers}
        replicas = [s for s in samples.values() if s.server_uuid in registered]
        booting = bool(replicas) and all(s.source_uuid == term.primary_uuid and not s.last_queued for s in replicas)
    since = (known.booting_since or now) if booting else None
    return Restarts(frozenset(samples), now if returned else known.returned_at, since)
