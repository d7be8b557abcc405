# SPDX-License-Identifier: BSD-2-Clause
"""Decide how much to slow the primary, so that the best candidate's backlog stays within the limit. Pure.

The backlog is held at half the limit. The applier then never runs out of work, so the primary commits at the full rate
that the replica sustains. See docs/flow-control.md.
"""

from __future__ import annotations

import dataclasses
import math
from typing import Collection, Mapping, Optional

from .backlog import OVERLOAD, Backlog

LEAST_SHARE, LEAST_SHARE_AFTER_STALL = 0.5, 0.9
"""The lowest commit rate that is aimed at, as a share of the apply rate."""
GROUP_DEFAULT_THRESHOLD = 25_000
"""MySQL's default for group_replication_flow_control_applier_threshold and _certifier_threshold."""

_FIRST_DELAY, _LEAST_DELAY = 0.002, 0.00002
_RESPONSE = 0.5
"""Seconds of excess commits that multiply the delay by e. Its effect depends on the number of clients and on their
locks, both unknown, so it changes by factors."""
_SHORT_DELAY = 0.03
"""Up to this, a delay hardly slows many clients, and one poll shows its effect. So it may double with each."""
_LEAST_STEP, _MOST_STEP = 0.5, 3.0


@dataclasses.dataclass(frozen=True)
class Throttle:
    """How much the primary's commits are slowed, and for which replica.

    :param delay: the seconds added to each group commit.
    :param candidate: the failover candidate whose backlog the delay limits.
    :param after_stall: the backlog was not caused by overload, but by a long DDL, for example, or a lost replica.
    """

    delay: float = 0.0
    candidate: str = ""
    after_stall: bool = True


def best_candidate(backlogs: Mapping[str, Backlog]) -> str:
    return min(backlogs, key=lambda name: (backlogs[name].transactions, name), default="")


def next_throttle(
    before: Throttle, backlogs: Mapping[str, Backlog], limit: float, ceiling: float, rejoining: Collection[str] = ()
) -> Throttle:
    """Return the throttle after one more poll.

    :param backlogs: of the reachable candidates and ``rejoining`` servers, by name.
    :param limit: in seconds. With 0, as before a switchover, the backlog is removed and kept away.
    :param ceiling: the longest delay that the lease allows.
    :param rejoining: servers of which one must catch up before a failover is possible again.
    """
    candidate = best_candidate({name: each for name, each in backlogs.items() if name not in rejoining})
    if not candidate or backlogs[candidate].stalled:
        return Throttle()
    backlog, delay = backlogs[candidate], before.delay
    within_limit = backlog.seconds is not None and backlog.seconds <= limit
    after_stall = before.candidate not in backlogs or (before.after_stall and not within_limit and not backlog.growing)
    least = LEAST_SHARE_AFTER_STALL if after_stall and limit else LEAST_SHARE
    needed = best_candidate({name: each for name, each in backlogs.items() if name in rejoining and not each.stalled})
    if needed and backlogs[needed].transactions > backlog.transactions:
        backlog, least = backlogs[needed], LEAST_SHARE
    if not backlog.busy:
        delay *= _LEAST_STEP ** (_RESPONSE / _response(delay)) if limit else 1.0
    elif backlog.seconds is not None and (delay or backlog.seconds > limit / 4):
        delay = _next_delay(delay, backlog, backlog.seconds - limit / 2 if limit else math.inf, limit, least)
    return Throttle(min(delay, ceiling) if delay >= _LEAST_DELAY else 0.0, candidate, after_stall)


def _response(delay: float) -> float:
    """Return the controller's response time for this delay.

    It grows with the delay, because a long delay releases commits in bursts, which must average out.
    """
    return _RESPONSE + 3 * delay


def _next_delay(delay: float, backlog: Backlog, surplus: float, limit: float, least_share: float) -> float:
    """Return a delay that brings the commit rate nearer to the one that removes ``surplus`` seconds of backlog."""
    response = _response(delay)
    # Correcting the backlog faster than this would make the delay oscillate.
    horizon = max(2 * response, 0.75 * limit)
    rate = max(1 - surplus / horizon, least_share) * backlog.apply_rate
    last, now = backlog.positions[-2:]
    commits, interval = now.committed - last.committed, now.at - last.at
    excess = commits / rate - interval
    if not delay:
        # This at most halves the rate, even of clients that all wait for one row.
        return min(max(interval / commits, _LEAST_DELAY), _FIRST_DELAY) if excess > 0 else 0.0
    urgent = surplus > limit / 20 and commits > OVERLOAD * backlog.apply_rate * interval
    least_step = 2.0 if urgent and delay < _SHORT_DELAY else _LEAST_STEP
    if surplus > 0 and delay < _SHORT_DELAY and not commits:
        return delay  # so short a delay is not the cause of this pause
    return delay * max(math.exp(min(excess / response, math.log(_MOST_STEP))), least_step)


def group_threshold(backlogs: Mapping[str, Backlog], limit: float) -> Optional[int]:
    """Return the queue length at which Group Replication is to throttle; None for its default.

    It throttles to the slowest member's rate when any member exceeds that, so the slowest one's extra backlog is added.
    """
    name = best_candidate(backlogs)
    if not name or backlogs[name].stalled or not backlogs[name].apply_rate:
        return None
    best = backlogs[name]
    extra = max(each.transactions for each in backlogs.values()) - best.transactions
    threshold = math.ceil(best.apply_rate * limit / 2) + extra
    return threshold if threshold < GROUP_DEFAULT_THRESHOLD else None
