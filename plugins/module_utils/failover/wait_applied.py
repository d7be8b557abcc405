# SPDX-License-Identifier: BSD-2-Clause
"""Waiting for a server to apply its relay log, for as long as the applier makes progress.

In an emergency failover all clients wait for this server, so a session that blocks its applier is killed. That session
can only have read, because the server is read-only.
"""

from __future__ import annotations

import contextlib
import dataclasses
from typing import Callable, Optional, Protocol, Sequence

from ..errors import HaError
from ..gtid import GtidSet
from ..server import client_sessions
from ..server.applier_progress import ApplierActivity, StallTimer

APPLY_SLICE = 0.5
"""Seconds of one wait for the applier. Between waits, the locks are kept alive and the applier's progress is checked.
"""

KILL_BLOCKER_AFTER = 2.0
"""Seconds for which a client may hold a lock that the applier needs. Most clients release it sooner."""


class Effects(Protocol):
    """The operations of ``effects.LiveEffects`` that this module uses."""

    def clock(self) -> float: ...
    def keep_locks(self) -> None: ...
    def applied(self, name: str, gtids: GtidSet, wait: float) -> tuple[bool, GtidSet, str]: ...
    def applier_activity(self, name: str) -> ApplierActivity: ...
    def start_appliers(self, names: Sequence[str]) -> dict[str, Optional[HaError]]: ...
    def end_session(self, name: str, session: int) -> str: ...


@dataclasses.dataclass(frozen=True)
class ApplierWait:
    """A wait for the applier.

    ``stall_timeout``: seconds without progress after which the wait fails. ``urgent``: the cluster has no primary
    meanwhile. ``note``: adds a message to the report. ``between``: called between two waits; it may raise.
    """

    effects: Effects
    stall_timeout: float
    urgent: bool
    note: Callable[[str], None]
    between: Optional[Callable[[], object]] = None

    def wait(self, name: str, gtids: GtidSet) -> str:
        """Wait until the server has applied the GTIDs. Return why it cannot, or "" on success."""
        pace = StallTimer(self.stall_timeout, self.effects.clock())
        tried: set[int] = set()
        while True:
            done, _executed, error = self.effects.applied(name, gtids, APPLY_SLICE)  # pylint: disable=unpacking-non-sequence
            if done:
                return ""
            if error:
                return f"its applier stopped: {error}"
            if self.between:
                self.between()
            # A failed poll proves nothing. If the server is gone, the next wait fails.
            with contextlib.suppress(HaError):
                pace.note(self.effects.applier_activity(name), self.effects.clock())
            now = self.effects.clock()
            stuck = pace.stuck(now)
            if stuck:
                return stuck
            if self.urgent and pace.last and not pace.last.threads:
                # A consistency check or a backup tool may have stopped it, or started it with UNTIL.
                self.effects.start_appliers([name])
            if self.urgent and pace.last and pace.last.waits and pace.stalled_for(now) >= KILL_BLOCKER_AFTER:
                self._kill_blockers(name, pace.last, tried)
            self.effects.keep_locks()

    def _kill_blockers(self, name: str, work: ApplierActivity, tried: set[int]) -> None:
        for holder in work.holders:
            if holder.id in tried:
                continue
            tried.add(holder.id)
            outcome = self.effects.end_session(name, holder.id)
            if outcome == client_sessions.ENDED:
                self.note(f"{name}: killed {holder}: the applier was {work.waits[:1].lower()}{work.waits[1:]}")
            elif outcome == client_sessions.REFUSED:
                self.note(f"{name}: {holder} blocks the applier, and this account is not allowed to kill it")
