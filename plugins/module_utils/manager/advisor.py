# SPDX-License-Identifier: BSD-2-Clause
"""Asks for the advice (``advice/``) of each semi-sync cluster that is not healthy, in worker threads.

Advice is shown only while the polls show the state for which it was given.
"""

from __future__ import annotations

import concurrent.futures
import dataclasses
import math
import time
from typing import Any, Callable, Optional, Sequence

from ..advice.incident import Context, Stall
from ..advice.steps import Advice
from ..errors import HaError
from ..server.session import Login
from ..server.state import Member
from . import readiness, verdict
from .full_check import FullCheck
from .sample import Sample
from .stall_symptoms import COMMIT, CONNECTIONS, DAMAGE, Symptom
from .view import View

Ask = Callable[[Sequence[Member], Login, Context], Advice]

SETTLE = 1.0
"""Seconds for which a state must have lasted. Most end sooner, and a failover needs no advice."""
EVERY, AT_MOST_EVERY = 3.0, 30.0
"""Seconds between two questions about one state: at first, and once it has lasted ten times as long."""
_THREADS = 4
_SESSIONS = "SELECT user, COUNT(*) FROM performance_schema.processlist GROUP BY user"


def context(view: View, journal_directory: str) -> Context:
    """Return what the manager knows in addition to the servers. Pure."""
    config, symptom = view.config, view.stall.symptom
    return Context(
        config.name,
        journal_directory,
        k=int(config.layout.get("acknowledgements") or 0),
        user_prefix=config.replication.user_prefix,
        stall=_stall(symptom, view.verdict.primary) if symptom and symptom.kind != DAMAGE else None,
        stuck=readiness.stuck_members(view.watched, view.verdict.primary),
    )


def _stall(symptom: Symptom, primary: str) -> Stall:
    fix = f"On {primary}, run: {symptom.fix}" if symptom.fix else ""
    if symptom.kind == CONNECTIONS:
        fix = fix or f"To find the account that holds the connections, run on {primary}: {_SESSIONS}"
    is_progressing = bool(symptom.excuse) and not fix
    return Stall(symptom.cause, fix, is_progressing, commits=symptom.kind != COMMIT, is_total=symptom.total)


def _state(view: View, check: Optional[FullCheck], has_withdrawals: bool) -> Optional[tuple[Any, ...]]:
    """Return what the advice depends on; None if the cluster is healthy. Pure."""
    watched, term, symptom = view.watched, view.watched.term, view.stall.symptom
    samples = {name: mark.answer for name, mark in watched.marks.items() if isinstance(mark.answer, Sample)}
    out = {m.name for m in term.members if m.out} if term else set()
    missing = watched.marks.keys() - watched.attached - {view.verdict.primary} - out
    faulty = {name for name, each in samples.items() if each.applier_stopped or each.damage or not each.keeper_ok}
    is_complete = term is not None and all(m.acknowledges or m.read_replica or m.out for m in term.members)
    findings = bool(check and (check.reasons or check.risks or check.damage or check.outages)) or has_withdrawals
    if view.verdict.verdict == verdict.HEALTHY and is_complete and not (missing or faulty or findings or symptom):
        return None
    reachable = {name for name in watched.marks if readiness.is_reachable(watched, name)}
    stall = (symptom.kind, symptom.fix, bool(symptom.excuse)) if symptom else None
    return view.outlook.writes, term.revision if term else 0, reachable, missing, faulty, stall


@dataclasses.dataclass
class _Question:
    """Times are monotonic. ``advice`` is for ``state``, which began at ``since``."""

    state: Optional[tuple[Any, ...]] = None
    since: float = 0.0
    due: float = math.inf
    advice: Optional[Advice] = None


class Advisor:
    """The current advice of each cluster. The main loop calls ``tick``, which never blocks."""

    def __init__(
        self,
        ask: Ask,
        journal_directory: str,
        on_error: Callable[[str, BaseException], None],
        clock: Callable[[], float] = time.monotonic,
    ) -> None:
        self._ask, self._journal_directory, self._on_error, self._clock = ask, journal_directory, on_error, clock
        self._questions: dict[str, _Question] = {}
        self._busy: set[str] = set()
        self._workers = concurrent.futures.ThreadPoolExecutor(_THREADS, "advice")

    def of(self, cluster: str) -> Optional[Advice]:
        return self._questions.get(cluster, _Question()).advice

    def ask_now(self, view: View) -> Advice:
        return self._ask(view.config.members, view.config.login, context(view, self._journal_directory))

    def tick(self, view: View, check: Optional[FullCheck], *, has_withdrawals: bool, is_acting: bool) -> None:
        name, now, state = view.config.name, self._clock(), _state(view, check, has_withdrawals)
        question = self._questions.setdefault(name, _Question())
        if state != question.state:
            question = self._questions[name] = _Question(state, now, math.inf if state is None else now + SETTLE)
        if now >= question.due and not is_acting and name not in self._busy:
            self._busy.add(name)
            self._workers.submit(self._answer, view, question).add_done_callback(self._on_done)

    def _answer(self, view: View, question: _Question) -> None:
        try:
            question.advice = self.ask_now(view)
        except HaError as error:
            self._on_error(view.config.name, error)
        finally:
            now = self._clock()
            question.due = now + min(max(EVERY, (now - question.since) / 10), AT_MOST_EVERY)
            self._busy.discard(view.config.name)

    def _on_done(self, done: concurrent.futures.Future[None]) -> None:
        if not done.cancelled() and (error := done.exception()):
            self._on_error("", error)

    def forget(self, cluster: str) -> None:
        self._questions.pop(cluster, None)

    def close(self) -> None:
        self._workers.shutdown(wait=True, cancel_futures=True)
