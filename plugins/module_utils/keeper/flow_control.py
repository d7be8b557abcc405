# SPDX-License-Identifier: BSD-2-Clause
"""The thread that slows a semi-sync primary's commits as ``flow_control/plan.py`` decides."""

from __future__ import annotations

import contextlib
import dataclasses
import math
from typing import Callable

from ..errors import HaError
from ..flow_control.override import Override
from ..flow_control.plan import Throttle, next_throttle
from ..flow_control.poller import WITHIN, Poller
from ..server.locks import CATCH_UP_PREFIX, CAUGHT_UP
from ..server.signals import is_requested
from ..server.state import REPLICA, Member, TermRow
from .heartbeat import Clock, LocalState, Open, Worker
from .lease import Facts, Timing, evidence
from .replica_poller import QuorumState

DELAY, GROUP_SIZE = "binlog_group_commit_sync_delay", "binlog_group_commit_sync_no_delay_count"
POLL_EVERY, IDLE_POLL_EVERY = 0.25, 0.5
_IDLE_COMMITS = 3
"""Up to so many commits between two polls may be the heartbeats alone."""
LONGEST_DELAY = 1.0
"""Seconds: MySQL's maximum. The heartbeat is delayed too, and the replicas then confirm the lease."""
_LEASE_RESERVE = 0.25
"""The delay is halved with each poll that finds less than this share of the lease left."""
_LOG_FROM, _LOG_EVERY = 0.005, 60.0


@dataclasses.dataclass(frozen=True)
class Settings:
    """The settings of the flow control thread.

    :param limit: ``mysql_ha_max_failover_lag``. With 0, only a switchover slows commits.
    """

    limit: float
    timing: Timing
    directory: str


def release(directory: str, session: Open) -> None:
    """End the throttling, also that of a keeper that was killed."""
    for variable in (DELAY, GROUP_SIZE):
        Override(variable, directory).restore(session)


def needed_for_failover(row: TermRow) -> list[Member]:
    """Return the servers that are yet to be registered, if a new primary would have too few replicas without them."""
    others = (each for each in row.members if each.server_uuid != row.primary_uuid and row.n <= row.k)
    return [each for each in others if each.role == REPLICA and not (each.acknowledges or each.out)]


class FlowControl(Worker):
    """Polls the replicas while the local server is the primary."""

    def __init__(
        self,
        settings: Settings,
        local_state: LocalState,
        open_session: Open,
        quorum: QuorumState,
        poller: Poller,
        clock: Clock,
        log: Callable[[str], None],
    ) -> None:
        super().__init__("flow-control", open_session, clock)
        self._settings, self._local_state = settings, local_state
        self._quorum, self._poller, self._log = quorum, poller, log
        self._throttle = Throttle()
        self._logged_at = -math.inf
        self._committed, self._idle = 0, False

    def run(self) -> None:
        try:
            while not self._local_state.wait_for_stop(IDLE_POLL_EVERY if self._idle else POLL_EVERY):
                self.tick()
        finally:
            self._release()

    def tick(self) -> None:
        try:
            self._throttle = self._decide()
            if self._throttle.delay:
                self._apply(self._throttle.delay)
                return
        except HaError as error:
            if self._throttle.delay:
                self._log_rarely(f"flow control is suspended: {error.message}")
        self._release()

    def _release(self) -> None:
        # The next tick tries again, and the observer reports a server that does not answer.
        with contextlib.suppress(HaError):
            release(self._settings.directory, self.session)

    def _decide(self) -> Throttle:
        seen, beat, gone, _trouble = self._local_state.read()
        limit, timing, row = self._settings.limit, self._settings.timing, self._quorum.row()
        replicas = self._quorum.members() if seen and seen.writable and not gone else ()
        target = [each for each in replicas if self._is_requested(each.server_uuid)]
        candidates = [each for each in replicas if each in target or (each.promotable and limit)]
        if not candidates or seen is None or (target and self._is_requested(CAUGHT_UP)):
            self._poller.close()
            self._idle = not replicas
            return Throttle()
        confirmation = self._quorum.confirmation(seen.term, seen.revision)
        renewed_at = evidence(Facts(self._clock(), seen, beat, confirmation=confirmation), timing)
        safe = renewed_at is not None and self._clock() - renewed_at < (1 - _LEASE_RESERVE) * timing.lease
        ceiling = min(timing.doubt_after, LONGEST_DELAY) if safe else self._throttle.delay / 2
        rejoining = needed_for_failover(row) if row and not target else []
        backlogs = self._poller.poll(self.session(), [*candidates, *rejoining])
        before, self._committed = (
            self._committed,
            max((b.positions[-1].committed for b in backlogs.values()), default=0),
        )
        busy = target or self._throttle.delay or any(each.busy for each in backlogs.values())
        self._idle = not busy and self._committed - before <= _IDLE_COMMITS
        awaited = {m.name: backlogs[m.name] for m in target if m.name in backlogs and not backlogs[m.name].stalled}
        if awaited:
            return next_throttle(self._throttle, awaited, 0.0, ceiling)
        return next_throttle(self._throttle, backlogs, limit, ceiling, [m.name for m in rejoining])

    def _is_requested(self, request: str) -> bool:
        return is_requested(self.session(), CATCH_UP_PREFIX + request, within=WITHIN)

    def _apply(self, delay: float) -> None:
        directory, microseconds = self._settings.directory, round(delay * 1e6)
        Override(DELAY, directory).set(self.session(), lambda own: max(own, microseconds))
        Override(GROUP_SIZE, directory).set(self.session(), lambda _own: 0)
        self._local_state.forget_commit_times()
        if delay >= _LOG_FROM:
            self._log_rarely(f"flow control delays commits by {delay * 1000:.0f} ms")

    def _log_rarely(self, line: str) -> None:
        if self._clock() - self._logged_at >= _LOG_EVERY:
            self._logged_at = self._clock()
            self._log(line)
