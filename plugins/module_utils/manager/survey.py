# SPDX-License-Identifier: BSD-2-Clause
"""The full look at a cluster, every few minutes and soon after something has changed: what a tick does not ask.

A tick sees who is attached. Whether the next failover would be proven rests on more: settings, filters, transactions of
a replica's own, what the primary's heartbeat testifies. All of that is read here, as ``explain`` reads it, and the
failover is rehearsed on it (``rehearsal.py``), so that the page says what is in its way before it is needed. One thread
does it for all clusters, one after the other: the loop that watches them never waits for it.
"""

from __future__ import annotations

import concurrent.futures
import dataclasses
import functools
import random
import time
from typing import Any, Callable, Mapping, Optional

from ..clone.facts import is_alive, read_progress
from ..clone.progress import LOCAL
from ..errors import HaError
from ..refusal import Reason
from ..server import keeper_report, schema
from ..server.state import PENDING, Observation
from ..topology.diagnose import ERRANT, LOSSLESS_UNCERTAIN, Diagnosis, diagnose
from ..topology.observe import Members
from . import readiness
from .config import ClusterConfig
from .rehearsal import rehearse
from .sample import Sample
from .view import View

WITHIN = 2.0
"""Seconds for the answers of all members."""

APART = 0.5
"""Seconds between the first looks at two clusters: a manager that was just started has them all before it."""

SOON = 10.0
"""Seconds between two looks at least, when something has changed, or the last one found something."""


@dataclasses.dataclass(frozen=True)
class Survey:
    """What a full look found. ``at``: epoch seconds; ``revision``: of the term row in force.

    ``elected``: who would be promoted; ``reasons``: why nobody would be. ``risks``: sentences about what hinders no
    failover, and is not as it should be. ``doing``: members that are being cloned or compared, and how far that is.
    ``errant``: the errant transactions of each member that has some.
    ``outages``: why clients cannot reach the primary although it commits, by its keeper's report.
    """

    at: float
    revision: int
    elected: str = ""
    reasons: tuple[Reason, ...] = ()
    risks: tuple[str, ...] = ()
    doing: Mapping[str, str] = dataclasses.field(default_factory=dict)
    errant: Mapping[str, str] = dataclasses.field(default_factory=dict)
    outages: tuple[str, ...] = ()
    outage_since: Optional[float] = None


Ask = Callable[[ClusterConfig, Mapping[str, str]], Survey]


def by_asking(config: ClusterConfig, stuck: Mapping[str, str]) -> Survey:
    """Ask all members of a cluster. ``stuck``: see ``rehearse``."""
    pool = Members(config.candidates, config.login, connect_within=WITHIN)
    try:
        observation = pool.observe(within=WITHIN)
        found = diagnose(observation, acknowledgement=config.acknowledgement)
        doing = _doing(pool, observation, found)
        outages, routing = keeper_report.findings(pool.keeper_reports(observation, within=WITHIN), found.primary)
    finally:
        pool.close()
    rehearsed = rehearse(config, observation, stuck)
    revision = observation.term.revision if observation.term else 0
    errant = {name: str(gtids) for name, gtids in found.errant.items()}
    all_risks = (*risks(found), *routing)
    return Survey(observation.wall, revision, rehearsed.elected, rehearsed.reasons, all_risks, doing, errant, outages)


def risks(found: Diagnosis) -> tuple[str, ...]:
    """What no tick sees: doubts, transactions of a member's own, settings that drifted."""
    sentences = list(found.reasons) if found.verdict == LOSSLESS_UNCERTAIN else []
    out = found.term.out_of_service if found.term else {}
    away = {m.name for m in found.term.members if m.server_uuid in out} if found.term else set()
    for name, server in found.servers.items():
        if name in away:
            continue
        sentences += [f"{name}: {reason}" for reason in server.reasons if server.verdict == ERRANT]
        sentences += [
            f"{name}: {drift.name} is {drift.actual}, not {drift.expected}"
            for drift in server.drift
            if not (drift.safety and found.verdict == LOSSLESS_UNCERTAIN)
        ]
    return tuple(sentences)


def _doing(pool: Members, observation: Observation, found: Diagnosis) -> dict[str, str]:
    """What is done to the members that do not count yet. Nothing is asked where all of them do."""
    term = found.term
    if term is None:
        return {}
    counted = {m.server_uuid for m in term.acknowledgers} | {term.primary_uuid}
    states = observation.states
    others = [s for s in states.values() if s.server_uuid not in counted]
    doing = {}
    if others and found.primary in states:
        returns = _read(lambda: schema.read_returns(pool.session(str(found.primary)), within=WITHIN)) or {}
        doing = {s.name: "is being compared with the primary" for s in others if returns.get(s.server_uuid) == PENDING}
    for state in others:
        session = pool.session(state.name)
        clone = _read(functools.partial(read_progress, session, within=WITHIN))
        if clone is None or clone.source == LOCAL:
            continue
        if _read(functools.partial(is_alive, session, clone, within=WITHIN)):
            share = f", {100 * clone.data // clone.estimate} %" if clone.estimate else ""
            doing[state.name] = f"is being cloned from {clone.source}{share}"
    return doing


def _read(ask: Callable[[], Any]) -> Any:
    """One that does not answer any more says nothing."""
    try:
        return ask()
    except HaError:
        return None


@dataclasses.dataclass
class _Known:
    """Of one cluster. ``due`` by the monotonic clock; ``seen``: how it looked in the tick before the last look.

    ``doubtful``: the last look found something. It is shown when the next one does, too: what a busy moment looked like
    is no news.
    """

    due: float
    began: float = 0.0
    seen: Any = None
    busy: bool = False
    found: Optional[Survey] = None
    doubtful: bool = False


class Surveys:
    """The last survey of each cluster. ``tick`` is called by the loop, which it never holds up."""

    def __init__(
        self,
        trouble: Callable[[str, BaseException], None],
        *,
        ask: Ask = by_asking,
        clock: Callable[[], float] = time.monotonic,
        chance: Callable[[], float] = random.random,
    ) -> None:
        self._trouble = trouble
        self._ask = ask
        self._clock = clock
        self._chance = chance
        self._known: dict[str, _Known] = {}
        self._worker = concurrent.futures.ThreadPoolExecutor(1, "survey")

    def of(self, cluster: str) -> Optional[Survey]:
        known = self._known.get(cluster)
        return known.found if known else None

    def tick(self, view: View) -> None:
        """Have a look if one is due.

        Not while nobody can write: a primary whose commits hang testifies nothing, and one that is gone is the business
        of a failover, which looks for itself.
        """
        config, watched = view.config, view.watched
        if not config.survey_every or view.outlook.writes not in (readiness.OPEN, readiness.UNSAFE):
            return
        if not readiness.answers(watched, view.verdict.primary):
            return
        now = self._clock()
        # Who is attached, whether commits return, what is left out: when that changes, what was found is out of date.
        samples = [mark.answer for mark in watched.marks.values() if isinstance(mark.answer, Sample)]
        filters = {sample.name: sample.filters for sample in samples if sample.filters}
        keepers = {sample.name for sample in samples if sample.keeper_ok}
        seen = (view.outlook.writes, watched.attached, watched.term.revision if watched.term else 0, filters, keepers)
        known = self._known.get(config.name)
        if known is None:
            known = self._known[config.name] = _Known(now + SOON / 2 + APART * len(self._known))
        if known.busy or (now < known.due and (seen == known.seen or known.found is None or now < known.began + SOON)):
            return
        known.busy, known.began, known.seen = True, now, seen
        stuck = readiness.stuck_members(watched, view.verdict.primary)
        self._worker.submit(self._look, config, known, stuck).add_done_callback(self._ended)

    def _look(self, config: ClusterConfig, known: _Known, stuck: Mapping[str, str]) -> None:
        every = min(config.survey_every, SOON)
        try:
            found = self._ask(config, stuck)
            good, confirmed = not (found.reasons or found.risks or found.outages), known.doubtful
            if found.outages:
                since = known.found.outage_since if known.found else None
                found = dataclasses.replace(found, outage_since=since or found.at)
            if good or confirmed:
                known.found = found
                every = config.survey_every if good else min(config.survey_every, 3 * SOON)
            elif known.found is not None:
                known.found = dataclasses.replace(known.found, doing=found.doing)
            known.doubtful = not good
        except HaError as error:
            self._trouble(config.name, error)
        finally:
            # By chance, so that hundreds of them come apart.
            known.due = self._clock() + every * (0.5 + self._chance() / 2)
            known.busy = False

    def _ended(self, done: concurrent.futures.Future[None]) -> None:
        error = None if done.cancelled() else done.exception()
        if error is not None:
            self._trouble("", error)

    def forget(self, cluster: str) -> None:
        self._known.pop(cluster, None)

    def close(self) -> None:
        self._worker.shutdown(wait=True, cancel_futures=True)
