# SPDX-License-Identifier: BSD-2-Clause
"""The two questions that count: are writes possible, and would the next failover be? Pure.

``note`` remembers from tick to tick what one tick cannot say: since when nobody can write, and who hangs loose since
when. That writes are possible is never concluded from a flag: the keeper's heartbeat row is a commit like any other, so
they are possible while it moves. ``obstacles`` says what the ticks know to stand in the way of a failover; what only a
full look finds is in ``rehearsal.py``.
"""

from __future__ import annotations

import dataclasses
from typing import Iterator, Mapping, Optional

from ..failover.plan import TO_REMAINING
from ..server.state import ON, TermRow
from ..topology.durability import locks_required
from .sample import Sample
from .verdict import DEAD, DEAD_OR_ISOLATED, Mark, Timing, Verdict, Watched, acknowledgers

OPEN = "open"
"""Commits return, acknowledged."""
UNSAFE = "unsafe"
"""Commits return, and not enough acknowledgers are waited for: a crash may lose them."""
WAITING = "waiting"
"""The primary takes writes, and commits do not return."""
CLOSED = "closed"
"""There is no server that takes writes."""
UNKNOWN = "unknown"
"""Nobody who is reached shows whether commits return."""

WRITES = (OPEN, UNSAFE, WAITING, CLOSED, UNKNOWN)
NOBODY = (WAITING, CLOSED)
"""Nobody can write."""

HEARS_WITHIN = 5.0
"""Seconds. A receiver that hears nothing gives up after four (replica_net_timeout), so one that seems attached and is
silent for longer is stuck."""

APPLIES_WITHIN = 30.0
"""Seconds for which an applier may be at one transaction before that is said."""

WAKE_AFTER = 30.0
"""Seconds for which nobody can write, or not safely, before a person is woken: a failover takes less than one, a
restart of mysqld a few; what lasts longer does not mend itself."""

NO_SPACE = "no disk space is left for its relay log; a minute after there is room, it goes on by itself"
"""Nothing ends its sleep before that but KILL, which may damage the relay log."""

COMMITS_WITHIN = 10.0
"""Seconds. Where the heartbeat stands still, the commits of others show for so long that writes are possible."""

WAKE_AFTER_LARGE = 10
"""How many times longer while a large transaction is on its way: it ends by itself."""


@dataclasses.dataclass(frozen=True)
class Outlook:
    """What is remembered of a cluster from tick to tick.

    ``writes``: one of WRITES; ``since`` (epoch): since when they are possible, or are not. ``beat``: the heartbeat that
    was last seen when they were not. ``large``: the transaction for which all commits wait while acknowledgers receive
    it. ``loose``: who answers and is not attached to the primary, and since when. ``queued``, ``committed_at``: while
    the heartbeat stands still, what the acknowledgers received last, and when that last changed.
    """

    writes: str = UNKNOWN
    since: float = 0.0
    beat: tuple[int, int] = (0, -1)
    queueing: frozenset[str] = frozenset()
    large: str = ""
    loose: Mapping[str, float] = dataclasses.field(default_factory=dict)
    queued: frozenset[str] = frozenset()
    committed_at: float = 0.0

    @property
    def wake_after(self) -> int:
        """By what the time until somebody is woken is multiplied."""
        return WAKE_AFTER_LARGE if self.large else 1


def note(before: Outlook, watched: Watched, found: Verdict, timing: Timing, now: float) -> Outlook:
    """Fold a tick, and the verdict on it, into what is remembered. ``now`` in epoch seconds."""
    if watched.late:
        return before  # nothing that was measured across it counts
    loose = _loose(before.loose, watched, found.primary, now)
    mark = watched.marks.get(found.primary)
    writes = _writes(watched, found, timing, mark)
    beat = mark.sample.beat if mark is not None and mark.sample is not None else before.beat
    if writes in (OPEN, UNSAFE) and before.writes in NOBODY and beat == before.beat:
        writes = WAITING  # it may well be, and no commit has shown it yet
    if writes == UNKNOWN and before.writes in NOBODY:
        writes = before.writes  # an answer that is missing is no commit
    queued, committed_at = frozenset[str](), 0.0
    if writes == WAITING:
        queued, committed_at = _committed(before, watched, timing, mark, now)
        writes = OPEN if now - committed_at < COMMITS_WITHIN else WAITING
    if writes == before.writes == OPEN and queued == before.queued:
        return before if loose is before.loose else dataclasses.replace(before, loose=loose)
    queueing, large = _large(before, watched, timing) if writes == WAITING else (frozenset[str](), "")
    good = (OPEN, UNSAFE)
    same = writes == before.writes or (writes not in good and before.writes not in good and before.since > 0)
    since = before.since if same else now if writes in good or not before.since else now - _still(watched)
    return Outlook(writes, since, beat, queueing, large, loose, queued, committed_at)


def _writes(watched: Watched, found: Verdict, timing: Timing, mark: Optional[Mark]) -> str:
    if mark is None:
        return UNKNOWN
    sample = mark.answer
    if not isinstance(sample, Sample):
        if found.verdict in (DEAD, DEAD_OR_ISOLATED):
            return CLOSED
        # Cut off from here, it may go on: then its heartbeat arrives at the others.
        moves = any(isinstance(m.answer, Sample) for m in watched.marks.values()) and _still(watched) < timing.stall
        return OPEN if moves else UNKNOWN
    if not sample.writable or sample.offline:
        return CLOSED
    if sample.asked_at - mark.beat_from >= timing.stall:
        return WAITING
    term = watched.term
    waits = sample.source_enabled and (sample.clients is None or sample.source_active)
    return OPEN if waits and (term is None or sample.wait_count >= term.k) else UNSAFE


def _committed(
    before: Outlook, watched: Watched, timing: Timing, mark: Optional[Mark], now: float
) -> tuple[frozenset[str], float]:
    """What k acknowledgers that hear the primary received last, and when that last changed.

    A keeper that does not run writes no heartbeat, and applications write all the same.
    """
    k = watched.term.k if watched.term else 0
    hearing = [
        m.answer.last_queued
        for m in acknowledgers(watched).values()
        if isinstance(m.answer, Sample) and m.answer.receiver == ON and quiet(m) < timing.silence
    ]
    sample = mark.answer if mark is not None else None
    if not isinstance(sample, Sample) or not k or len(hearing) < k or (sample.clients or 0) < k:
        return frozenset(), 0.0
    queued = frozenset(hearing)
    return queued, now if before.queued and queued - before.queued else before.committed_at


def _still(watched: Watched) -> float:
    """For how long the primary's heartbeat has moved nowhere, as far as anybody who answers shows it."""
    seen = [m.answer.asked_at - m.beat_from for m in watched.marks.values() if isinstance(m.answer, Sample)]
    return max(min(seen, default=0.0), 0.0)


def _large(before: Outlook, watched: Watched, timing: Timing) -> tuple[frozenset[str], str]:
    """The transaction that acknowledgers were receiving in the last tick, too, and go on receiving."""
    receiving = frozenset(
        mark.answer.queueing
        for mark in acknowledgers(watched).values()
        if isinstance(mark.answer, Sample) and mark.answer.queueing and quiet(mark) < timing.silence
    )
    both = receiving & (before.queueing | {before.large})
    return receiving, min(both, default="")


def _loose(before: Mapping[str, float], watched: Watched, primary: str, now: float) -> Mapping[str, float]:
    if not before and len(watched.attached) >= len(watched.marks) - 1:
        return before
    found = {
        name: before.get(name, now)
        for name, mark in watched.marks.items()
        if name != primary and name not in watched.attached and isinstance(mark.answer, Sample)
    }
    return before if found == before else found


# --- the next failover -----------------------------------------------------------------------------------------------
def quiet(mark: Mark) -> float:
    """For how long at least this member has heard nothing of its source."""
    return max(mark.answer.asked_at - mark.quiet_from, 0.0)


def stuck(mark: Mark) -> str:
    """Why a receiver that seems attached receives nothing; empty when it does, or is not attached."""
    sample = mark.answer
    if not isinstance(sample, Sample) or sample.receiver != ON:
        return ""
    if sample.no_space:
        return NO_SPACE
    return "its receiver hears nothing" if quiet(mark) > HEARS_WITHIN else ""


def answers(watched: Watched, name: str) -> bool:
    mark = watched.marks.get(name)
    return mark is not None and isinstance(mark.answer, Sample)


def stuck_members(watched: Watched, primary: str) -> dict[str, str]:
    """Who seems attached and receives nothing, and why. While the primary is silent that is true of everybody, and no
    news of them."""
    if not answers(watched, primary):
        return {}
    found = {name: stuck(other) for name, other in watched.marks.items() if name != primary}
    return {name: why for name, why in found.items() if why}


def idle_members(watched: Watched, primary: str) -> dict[str, float]:
    """Who receives and applies nothing, for how many seconds: by the primary's heartbeat row, which goes on.

    A server whose data lie on a full disk is like that: both threads are ON, and no error is shown.
    """
    own = watched.marks.get(primary)
    if own is None or not isinstance(own.answer, Sample):
        return {}
    found = {
        name: round(mark.answer.asked_at - mark.beat_from, 1)
        for name, mark in watched.marks.items()
        if name in watched.attached and isinstance(mark.answer, Sample) and mark.answer.beat != own.answer.beat
    }
    moved = own.answer.asked_at - own.beat_from
    # Who receives nothing has nothing to apply.
    deaf = stuck_members(watched, primary)
    idle = {name: still for name, still in found.items() if still - moved > APPLIES_WITHIN and name not in deaf}
    return {name: still for name, still in idle.items() if not _waits_for_its_delay(watched, name, own.answer)}


def delay_of(watched: Watched, name: str) -> int:
    """The replication delay of a member by the term row; none for the primary."""
    term = watched.term
    return next((m.replication_delay for m in term.read_replicas if m.name == name), 0) if term else 0


def _waits_for_its_delay(watched: Watched, name: str, primary: Sample) -> bool:
    delay, sample = delay_of(watched, name), watched.marks[name].sample
    if not delay or sample is None:
        return False
    return primary.beat_written_at - sample.beat_written_at <= delay + APPLIES_WITHIN


def obstacles(watched: Watched, found: Verdict, lower_k: str) -> tuple[str, ...]:
    """What would keep a failover from succeeding, were the primary to die now, as far as the ticks show it."""
    return tuple(_obstacles(watched, watched.term, found.primary, lower_k)) if watched.term is not None else ()


def _obstacles(watched: Watched, term: TermRow, primary: str, lower_k: str) -> Iterator[str]:
    if not term.n or not term.k:
        yield "nobody is registered to acknowledge"
        return
    answering = acknowledgers(watched)
    ill = {name: why for name, why in stuck_members(watched, primary).items() if name in answering}
    idle = idle_members(watched, primary)
    if answering and all(name in idle or name in ill for name in answering):
        yield f"{', '.join(sorted(idle)) or 'nobody'} would have to apply what it received, and applies nothing"
    required = min(locks_required(term.n, term.k), term.n)
    asleep = [n for n, m in answering.items() if isinstance(m.answer, Sample) and m.answer.no_space]
    if len(answering) >= required > len(answering) - len(asleep):
        yield f"{', '.join(sorted(asleep))} cannot be stopped while it waits for disk space, and {required} have to be"
        return
    if len(answering) < required:
        here = {mark.answer.server_uuid for mark in answering.values() if isinstance(mark.answer, Sample)}
        absent = ", ".join(m.name for m in term.acknowledgers if m.server_uuid not in here)
        yield f"{len(answering)} of {term.n} acknowledgers answer, and {required} have to: {absent} does not"
        return
    left = len(answering) - len(ill) - 1
    if left < (1 if lower_k == TO_REMAINING else term.k):
        because = "".join(f"; {name}: {why}" for name, why in sorted(ill.items()))
        yield f"a new primary would have {max(left, 0)} acknowledgers and wait for {term.k}{because}"
