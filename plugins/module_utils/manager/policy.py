# SPDX-License-Identifier: BSD-2-Clause
"""Decides the response to a verdict: do nothing, act, wait (for a time) or hold (for an operator). Pure.

The cooldown stops a flapping network or an overload from moving the primary back and forth. It never blocks the
failover of a dead primary after a proven failover: a cluster whose last failover was proven lossless is as sound as one
that never failed over. Attempts are never given up, because each makes its own proof.
"""

from __future__ import annotations

import dataclasses
from typing import Optional, Sequence, Union

from ..server.state import WITHDRAWN
from . import verdict as verdicts
from .verdict import Verdict

NONE, WAITING, ACTING, HELD = "none", "waiting", "acting", "held"
"""The values of ``action`` in ``api.status()``."""

RUNNING, PROMOTED, REFUSED, FAILED, WOULD_ACT = "running", "promoted", "refused", "failed", "would_act"
YIELDED = "yielded"
"""Another run holds the cluster lock and handles the incident."""
SUPERSEDED = "superseded"
"""Another run had already completed the resumed failover."""
"""The outcomes of a recovery, including ``running``."""

DONE = "done"
"""The outcome of a successful member operation."""

AUTOMATIC, SWITCHOVER, FAILOVER, MAINTENANCE = "automatic", "switchover", "failover", "maintenance"
"""The triggers of history entries. Only automatic recoveries restrict the manager's next action."""

FORCED = "forced"
"""The trigger of an unproven promotion that a playbook has made."""
WITHDRAWAL = "withdrawal"
"""The trigger of the entry that reports a withdrawn proof. Its outcome is ``withdrawn``."""

PROVEN = "proven"

RETRY_FIRST, RETRY_LONGEST = 2.0, 30.0
"""Seconds before a refused or failed attempt at the same incident is retried; doubles up to the maximum."""

LOCK_YIELD_SECONDS = 3.0
"""Seconds to leave a cluster to the holder of its lock: enough for a failover and for its result to be visible."""

BOOT_GRACE = 30.0
"""Seconds that a primary gets to start after all servers went down. Once its crash recovery has begun, it could rejoin
only by a clone.
"""

INTERRUPTED = "interrupted"
"""The code of a recovery that was running when its manager exited. It implies nothing about the cluster."""

LOCK_CODES = frozenset({"locked", "locked_here"})
"""The codes of a recovery that was left to another run."""


@dataclasses.dataclass(frozen=True)
class Window:
    """A maintenance window, in UTC.

    It has either ``start`` and ``end`` in epoch seconds, or ``days`` (0 is Monday) with ``start`` and ``end`` in
    seconds since midnight; an ``end`` that is not after ``start`` is on the next day.
    """

    reason: str
    start: float
    end: float
    days: tuple[int, ...] = ()

    def until(self, now: float) -> Optional[float]:
        """Return the end of this window if ``now`` is inside it."""
        if not self.days:
            return self.end if self.start <= now < self.end else None
        today = int(now // _DAY)
        for day in (today, today - 1):
            begins = day * _DAY + self.start
            ends = day * _DAY + self.end + (_DAY if self.end <= self.start else 0)
            # The epoch began on a Thursday.
            if (day + 3) % 7 in self.days and begins <= now < ends:
                return ends
        return None

    def began(self, until: float) -> float:
        """Return the start of the window that ends at ``until``."""
        if not self.days:
            return self.start
        length = self.end - self.start
        return until - (length if length > 0 else length + _DAY)


_DAY = 86400


@dataclasses.dataclass(frozen=True)
class Rules:
    """A cluster's settings for automatic actions.

    ``cooldown`` is in seconds. ``rejoin``: whether to register an old primary again after it has rejoined.
    """

    automatic: bool = True
    cooldown: float = 600.0
    act_on_cut: bool = True
    maintenance: tuple[Window, ...] = ()
    dry_run: bool = False
    rejoin: bool = True


@dataclasses.dataclass(frozen=True)
class Attempt:
    """A past recovery as input for the policy. Times are epoch seconds; ``codes``: why it was refused or failed.

    ``old_primary_uuid`` and ``term`` identify the incident: the primary to replace, and its term.
    """

    trigger: str
    outcome: str
    old_primary_uuid: str
    term: int
    ended_at: float
    zero_loss: str = ""
    codes: tuple[str, ...] = ()
    acknowledged: bool = False
    verdict: str = ""


@dataclasses.dataclass(frozen=True)
class Pause:
    by: str
    reason: str
    at: float
    until: Optional[float] = None

    def holds(self, now: float) -> bool:
        return self.until is None or now < self.until


@dataclasses.dataclass(frozen=True)
class Situation:
    """The policy's other inputs. ``attempts``: oldest first.

    ``busy``: the limit of concurrent recoveries is reached. ``term``: the current term. ``healthy_at``: when the
    primary was last seen committing, in epoch seconds. ``returned_at``, ``booting_since``: see ``restarts.Restarts``.
    ``stall_ended``: the term and the time at which a move last ended a write stall, whichever manager made it.
    """

    attempts: Sequence[Attempt] = ()
    pause: Optional[Pause] = None
    running: bool = False
    busy: bool = False
    term: int = 0
    healthy_at: float = 0.0
    returned_at: float = 0.0
    booting_since: Optional[float] = None
    stall_ended: Optional[tuple[int, float]] = None


@dataclasses.dataclass(frozen=True)
class Act:
    """Decision: fail over, or with ``dry_run`` only record that it would."""

    reasons: tuple[str, ...]
    dry_run: bool = False
    action = ACTING


@dataclasses.dataclass(frozen=True)
class Wait:
    """Decision: wait until ``until`` (epoch seconds), or with None until something changes."""

    reasons: tuple[str, ...]
    until: Optional[float] = None
    action = WAITING


@dataclasses.dataclass(frozen=True)
class Hold:
    """Decision: do not act until an operator allows it or a maintenance window ends."""

    reasons: tuple[str, ...]
    action = HELD


@dataclasses.dataclass(frozen=True)
class NoAction:
    """Decision: this process has nothing to do."""

    reasons: tuple[str, ...] = ()
    action = NONE


@dataclasses.dataclass(frozen=True)
class InProgress:
    """Decision: a recovery is already running."""

    reasons: tuple[str, ...] = ("a recovery is running",)
    action = ACTING


Decision = Union[Act, InProgress, Wait, Hold, NoAction]

DEATHS = (verdicts.DEAD, verdicts.DEAD_OR_ISOLATED)


def decide(verdict: Verdict, rules: Rules, situation: Situation, now: float) -> Decision:
    """Decide the response to a verdict. ``now`` is in epoch seconds."""
    if situation.running:
        return InProgress()
    if verdict.verdict == verdicts.UNKNOWN and verdict.suspected:
        return Wait(verdict.reasons)
    if verdict.verdict not in (*DEATHS, *verdicts.ALIVE_BUT_BLOCKED) and not _failover_unfinished(verdict, situation):
        return NoAction()
    held = list(_hold_reasons(verdict, rules, situation, now))
    if held:
        return Hold(tuple(held))
    same = [a for a in situation.attempts if _same_incident(a, verdict, situation)]
    if verdict.verdict in DEATHS:  # attempts to move it while it was alive do not delay its failover
        same = [a for a in same if a.verdict != verdicts.WRITES_STALLED]
    later = _retry_delay(same, situation.returned_at, now) or _boot_delay(situation.booting_since, now)
    if later is not None:
        return later
    if rules.dry_run:
        recorded = any(a.outcome == WOULD_ACT for a in same)
        return (
            NoAction(("dry run: the failover was already recorded",)) if recorded else Act(("dry run",), dry_run=True)
        )
    if situation.busy:
        return Wait(("the limit of concurrent recoveries (recoveries_at_once) is reached",))
    return Act(verdict.reasons)


def global_holds(rules: Rules, situation: Situation, now: float) -> list[str]:
    """Return the reasons that block every automatic action."""
    found = []
    if not rules.automatic:
        found.append("automatic failover is off for this cluster")
    pause = situation.pause
    if pause is not None and pause.holds(now):
        found.append(f"paused by {pause.by}: {pause.reason}")
    found += [f"maintenance: {window.reason}" for window in rules.maintenance if window.until(now) is not None]
    return found


def _hold_reasons(verdict: Verdict, rules: Rules, situation: Situation, now: float) -> Sequence[str]:
    """Return all reasons not to act, so that an operator can fix them in one pass."""
    found = global_holds(rules, situation, now)
    if verdict.verdict in (verdicts.REPLICATION_CUT, verdicts.DISK_FULL) and not rules.act_on_cut:
        found.append(f"{verdict.verdict} only raises an alert for this cluster (replication_cut.act is false)")
    cooling = _stall_cooldown(rules, situation) if verdict.stalled else cooldown(rules, situation.attempts)
    # An intermittent partition would move the primary back and forth; a dead primary or a full disk would not.
    # Nor would a failover that has already begun.
    begun = verdict.turned or any(
        a.outcome == FAILED and _same_incident(a, verdict, situation) for a in situation.attempts
    )
    if cooling is not None and now < cooling and verdict.verdict not in (*DEATHS, verdicts.DISK_FULL) and not begun:
        found.append("cooldown: the last failover was recent, and this primary is alive")
    last = _last_automatic(situation.attempts)
    # A withdrawn proof has its own alert, and the next failover makes its own proof.
    if last and not last.acknowledged and last.outcome == PROMOTED and last.zero_loss not in (PROVEN, WITHDRAWN):
        found.append("the last failover was not proven lossless: acknowledge it first with mysql-ha ack")
    return found


def _stall_cooldown(rules: Rules, situation: Situation) -> Optional[float]:
    """Return when a live primary may be moved again. The failover of a dead one does not count."""
    promoted = [a for a in situation.attempts if a.outcome == PROMOTED]
    if situation.stall_ended and all(a.term < situation.stall_ended[0] for a in promoted):
        return situation.stall_ended[1] + rules.cooldown
    return cooldown(rules, [a for a in promoted if a.verdict in (verdicts.WRITES_STALLED, verdicts.REPLICATION_CUT)])


def cooldown(rules: Rules, attempts: Sequence[Attempt]) -> Optional[float]:
    """Return when the cooldown of the last failover ends, or None if there is none."""
    last = next((a for a in reversed(attempts) if a.trigger == AUTOMATIC and a.outcome == PROMOTED), None)
    return None if last is None or last.acknowledged else last.ended_at + rules.cooldown


def _last_automatic(attempts: Sequence[Attempt]) -> Optional[Attempt]:
    relevant = (PROMOTED, FAILED)
    return next((a for a in reversed(attempts) if a.trigger == AUTOMATIC and a.outcome in relevant), None)


def _same_incident(attempt: Attempt, verdict: Verdict, situation: Situation) -> bool:
    return (
        attempt.trigger == AUTOMATIC
        and attempt.outcome != PROMOTED
        and attempt.old_primary_uuid == verdict.primary_uuid
        and attempt.term == situation.term
    )


def _failover_unfinished(verdict: Verdict, situation: Situation) -> bool:
    """Return whether a failover from this primary is unfinished while the primary is reachable but not writable.

    That failover made it read-only, or it restarted after a crash. It is no longer dead or partitioned, and only
    completing the failover restores writes.
    """
    if verdict.verdict != verdicts.DEGRADED or not verdict.closed:
        return False
    last = next((a for a in reversed(situation.attempts) if a.trigger == AUTOMATIC), None)
    if last is not None and last.outcome != FAILED:
        # An attempt that was refused has not undone the one before, unless the primary has committed since.
        last = _last_automatic([a for a in situation.attempts if a.ended_at >= situation.healthy_at])
    ours = last is not None and last.outcome == FAILED and _same_incident(last, verdict, situation)
    return ours or verdict.turned


def _boot_delay(since: Optional[float], now: float) -> Optional[Decision]:
    if since is None or not _before(now, since + BOOT_GRACE, BOOT_GRACE):
        return None
    return Wait(("all servers went down, and the primary's host is up: waiting for its mysqld",), since + BOOT_GRACE)


def _retry_delay(same: Sequence[Attempt], returned_at: float, now: float) -> Optional[Decision]:
    """Return the Wait that earlier attempts at this incident require, if any."""
    tried = [a for a in same if a.outcome in (REFUSED, FAILED, YIELDED) and INTERRUPTED not in a.codes]
    if not tried:
        return None
    last = tried[-1]
    if last.outcome == YIELDED:
        until = last.ended_at + LOCK_YIELD_SECONDS
        return (
            Wait(("another run holds this cluster's lock",), until) if _before(now, until, LOCK_YIELD_SECONDS) else None
        )
    # A member that returns may be what the refusals asked for, so they start over.
    count = sum(a.outcome != REFUSED or a.ended_at >= returned_at for a in tried)
    pause = min(RETRY_FIRST * 2 ** min(max(count - 1, 0), 10), RETRY_LONGEST)
    until = last.ended_at + pause
    if _before(now, until, pause):
        return Wait((f"last attempt: {last.outcome} ({', '.join(last.codes)}); waiting to retry",), until)
    return None


def _before(now: float, until: float, longest: float) -> bool:
    """Return whether ``until`` is still ahead. Setting the clock back does not extend the wait beyond ``longest``."""
    return until - longest <= now < until
