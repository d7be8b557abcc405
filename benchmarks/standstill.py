"""Measures, tick by tick, how long the values that the manager monitors made no progress. Pure.

There are two measures. *Counted* is what a verdict compares with its threshold: the time from the response that showed
the last progress to the latest poll that shows the same state. A missing response resets it, as in the manager. *Gap*
is the time from the first response with one state to the first with the next, so it is an upper bound on the stall. A
missing response does not end a gap.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.sample import PollFailure, Sample
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.verdict import (
    ClusterState,
    MemberState,
    primary_of,
    reachable_semi_sync_replicas,
)


@dataclass
class StallTracker:
    """The stalls of one value on one member, in seconds."""

    counted: list[float] = field(default_factory=list)
    gaps: list[float] = field(default_factory=list)
    _state: object = None
    _since: float = 0.0

    def note(self, state: object, answered_at: float, counted: float) -> None:
        self.counted.append(max(counted, 0.0))
        if self._state is None:
            self._state, self._since = state, answered_at
        elif state != self._state:
            self.gaps.append(answered_at - self._since)
            self._state, self._since = state, answered_at


@dataclass
class Observations:
    """All observations; call ``note`` on each tick. ``answers``: response times in seconds. ``unanswered``: a count."""

    silence: dict[str, StallTracker] = field(default_factory=dict)
    heartbeat: StallTracker = field(default_factory=StallTracker)
    answers: list[float] = field(default_factory=list)
    lateness: list[float] = field(default_factory=list)
    verdicts: dict[str, int] = field(default_factory=dict)
    unanswered: int = 0

    def note(self, watched: ClusterState, verdict: str, lateness: float) -> None:
        """Record one tick.

        :param watched: the state after this tick was recorded.
        :param lateness: this tick's delay in seconds.
        """
        self.lateness.append(lateness)
        self.verdicts[verdict] = self.verdicts.get(verdict, 0) + 1
        for mark in watched.marks.values():
            if isinstance(mark.answer, PollFailure):
                self.unanswered += 1
            else:
                self.answers.append(mark.answer.answered_at - mark.answer.asked_at)
        primary = primary_of(watched)
        for name, mark in reachable_semi_sync_replicas(watched).items():
            if name != primary and isinstance(mark.answer, Sample):
                found = self.silence.setdefault(name, StallTracker())
                found.note(mark.answer.progress, mark.answer.answered_at, mark.answer.asked_at - mark.quiet_from)
        self._heartbeat(watched.marks, primary)

    def _heartbeat(self, marks: Mapping[str, MemberState], primary: str) -> None:
        mark = marks.get(primary)
        if mark is not None and isinstance(mark.answer, Sample):
            self.heartbeat.note(mark.answer.beat, mark.answer.answered_at, mark.answer.asked_at - mark.beat_from)
