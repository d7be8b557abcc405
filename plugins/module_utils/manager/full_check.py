# SPDX-License-Identifier: BSD-2-Clause
"""The full check of a cluster (``survey_every``), run every few minutes and soon after a change.

A tick only sees which replicas are connected. Whether the next failover would be proven lossless also depends on
settings, replication filters, errant transactions and the semi-sync state in the primary's heartbeat. The full check
reads all of these, as ``explain`` does, and runs a failover dry run on them (``failover_dry_run.py``), so the page
shows blockers before a failover is needed. One thread checks all clusters in turn; the monitoring loop never waits for
it.
"""

from __future__ import annotations

import concurrent.futures
import dataclasses
import random
import time
from typing import Any, Callable, Mapping, Optional, Sequence

from ..errors import HaError
from ..refusal import Reason
from ..server import differing_settings, host_report, keeper_report, service_versions
from ..server.state import HostReport, WitnessTail
from ..topology import unreplicated, witnesses
from ..topology.diagnose import ERRANT, LOSSLESS_UNCERTAIN, Diagnosis, diagnose
from ..topology.observe import Members
from ..topology.schema_damage_queries import read_findings
from . import readiness
from .config import ClusterConfig
from .failover_dry_run import simulate_failover
from .sample import Sample
from .view import View

TIMEOUT = 2.0
"""Timeout for the responses of all members, in seconds."""

STAGGER = 0.5
"""Seconds between the first checks of two clusters: a newly started manager has to check all of them."""

MIN_INTERVAL = 10.0
"""Minimum seconds between two checks after a change, or after a check that found a problem."""


@dataclasses.dataclass(frozen=True)
class PolledReplicas:
    """What polling shows of the replicas: whether they would block a failover, and which are not connected."""

    block_failover: bool = False
    disconnected: frozenset[str] = frozenset()

    @classmethod
    def of(cls, view: View) -> PolledReplicas:
        obstacles = readiness.obstacles(view.watched, view.verdict, view.config.lower_k)
        return cls(bool(obstacles), frozenset(view.watched.marks) - view.watched.attached)

    def have_recovered_since(self, earlier: PolledReplicas) -> bool:
        return (earlier.block_failover and not self.block_failover) or bool(earlier.disconnected - self.disconnected)


@dataclasses.dataclass(frozen=True)
class FullCheck:
    """The result of a full check.

    * ``at``: epoch seconds. ``revision``: of the current membership record.
    * ``elected``: the replica that would be promoted. ``reasons``: why none would be.
    * ``risks``: sentences about problems that do not block a failover.
    * ``errant``: the errant transactions of each member that has any.
    * ``outages``: why clients cannot reach the primary although it commits, from its keeper's report.
    * ``tails``: what each witness stores, by the name of its member.
    * ``unreplicated``: the number of transactions that a member lacks and the primary cannot send.
    * ``rejecting``: why members that are running accept no new connection. Polls use old ones, and do not notice.
    * ``polled``: the replicas when the check began.
    """

    at: float
    revision: int
    elected: str = ""
    reasons: tuple[Reason, ...] = ()
    risks: tuple[str, ...] = ()
    errant: Mapping[str, str] = dataclasses.field(default_factory=dict)
    outages: tuple[str, ...] = ()
    outage_since: Optional[float] = None
    tails: Mapping[str, WitnessTail] = dataclasses.field(default_factory=dict)
    unreplicated: Mapping[str, int] = dataclasses.field(default_factory=dict)
    hosts: Mapping[str, HostReport] = dataclasses.field(default_factory=dict)
    rejecting: Mapping[str, str] = dataclasses.field(default_factory=dict)
    damage: tuple[str, ...] = ()
    polled: PolledReplicas = PolledReplicas()

    def current_reasons(self, view: View) -> tuple[Reason, ...]:
        """Return ``reasons``, unless a replica that may have caused them has recovered.

        Waiting for the next check is not enough, because none runs during a write outage.
        """
        return () if self.reasons and PolledReplicas.of(view).have_recovered_since(self.polled) else self.reasons


RunCheck = Callable[[ClusterConfig, Mapping[str, str]], FullCheck]


def run_full_check(config: ClusterConfig, stuck: Mapping[str, str]) -> FullCheck:
    """Run a full check on all members of a cluster. ``stuck``: see ``simulate_failover``."""
    pool = Members(config.candidates, config.login, connect_within=TIMEOUT, witnesses=True)
    try:
        observation = pool.observe(within=TIMEOUT)
        found = diagnose(observation, acknowledgement=config.acknowledgement)
        outages, routing = keeper_report.findings(pool.keeper_reports(observation, within=TIMEOUT), found.primary)
        versions = service_versions.warnings(pool, observation.database_servers, within=TIMEOUT)
        settings = differing_settings.warnings(pool, observation.database_servers, within=TIMEOUT)
        damage = read_findings(pool, observation, within=TIMEOUT)
    finally:
        pool.close()
    dry_run = simulate_failover(config, observation, stuck)
    revision = observation.term.revision if observation.term else 0
    errant = {name: str(gtids) for name, gtids in found.errant.items()}
    gaps = unreplicated.by_member(observation)
    of_hosts = (*witnesses.risks(observation), *routing, *host_report.warnings(observation), *versions, *settings)
    all_risks = tuple(dict.fromkeys((*unreplicated.describe(gaps), *risks(found), *of_hosts)))
    return FullCheck(
        observation.wall,
        revision,
        dry_run.elected,
        dry_run.reasons,
        all_risks,
        errant,
        outages,
        damage=tuple(damage),
        tails=witnesses.tails(observation),
        unreplicated={name: len(gtids) for name, gtids in gaps.items()},
        hosts=host_report.by_member(observation),
        rejecting={name: each.message for name, each in observation.silent.items() if each.alive},
    )


def with_rejections(found: FullCheck, last: Optional[FullCheck], polled_revision: int) -> FullCheck:
    """Make rejected connections a risk, and keep what was last known of those hosts, such as an expiry date."""
    if not found.rejecting:
        return found
    added = (
        f"new connections fail: {why}. Run the playbook lossless.mysql_ha.site" for why in found.rejecting.values()
    )
    kept = {name: each for name, each in last.hosts.items() if name in found.rejecting} if last else {}
    return dataclasses.replace(
        found, revision=found.revision or polled_revision, risks=(*found.risks, *added), hosts={**found.hosts, **kept}
    )


def risks(found: Diagnosis) -> tuple[str, ...]:
    """Return the risks that polling cannot see: uncertain losslessness, errant transactions, configuration drift."""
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


def _foreign_gtids(samples: Sequence[Sample], primary: str) -> Optional[tuple[str, str]]:
    """Return the primary's UUID, and its GTIDs of other servers. Loading a dump changes these."""
    for sample in samples:
        if sample.name == primary and sample.executed:
            return sample.server_uuid, ",".join(p for p in sample.executed.split(",") if sample.server_uuid not in p)
    return None


@dataclasses.dataclass
class _CheckState:
    """The check state of one cluster. ``due`` is monotonic. ``seen``: the polled state before the last check.

    ``doubtful``: the last check found a problem. It is shown only if the next check finds one too, which filters out
    transient findings under load. ``foreign``: the last result of ``_foreign_gtids``.
    """

    due: float
    began: float = 0.0
    seen: Any = None
    foreign: Optional[tuple[str, str]] = None
    busy: bool = False
    found: Optional[FullCheck] = None
    had_findings: bool = False


class FullChecks:
    """The last full check of each cluster. The main loop calls ``tick``, which never blocks."""

    def __init__(
        self,
        on_error: Callable[[str, BaseException], None],
        *,
        ask: RunCheck = run_full_check,
        clock: Callable[[], float] = time.monotonic,
        chance: Callable[[], float] = random.random,
    ) -> None:
        self._on_error = on_error
        self._ask = ask
        self._clock = clock
        self._chance = chance
        self._known: dict[str, _CheckState] = {}
        self._worker = concurrent.futures.ThreadPoolExecutor(1, "survey")

    def of(self, cluster: str) -> Optional[FullCheck]:
        known = self._known.get(cluster)
        return known.found if known else None

    def tick(self, view: View) -> None:
        """Start a full check if one is due.

        No check runs while writes are unavailable: a primary with blocked commits reports no semi-sync state, and a
        lost primary is handled by a failover, which makes its own observation. The exception is a schema that
        may be damaged.
        """
        config, watched = view.config, view.watched
        is_open = view.outlook.writes in (readiness.OPEN, readiness.UNSAFE)
        is_serving = is_open and readiness.is_reachable(watched, view.verdict.primary)
        if not config.survey_every or not (is_serving or watched.damage.is_possible):
            return
        now = self._clock()
        # A change in reachability, connections, write state or replication filters outdates the last result.
        samples = [mark.answer for mark in watched.marks.values() if isinstance(mark.answer, Sample)]
        filters = {sample.name: sample.filters for sample in samples if sample.filters}
        keepers = {
            s.name: (s.keeper_ok, s.damage, s.replica_enabled, witnesses.is_filling_up(s.witness)) for s in samples
        }
        revision = watched.term.revision if watched.term else 0
        seen = (view.outlook.writes, watched.attached, revision, filters, keepers)
        known = self._known.get(config.name)
        if known is None:
            known = self._known[config.name] = _CheckState(now + MIN_INTERVAL / 2 + STAGGER * len(self._known))
        foreign = _foreign_gtids(samples, view.verdict.primary)
        if foreign and not known.busy:
            if known.foreign and known.foreign[0] == foreign[0] and known.foreign != foreign:
                known.due = min(known.due, known.began + TIMEOUT)
            known.foreign = foreign
        if known.busy or (
            now < known.due and (seen == known.seen or known.found is None or now < known.began + MIN_INTERVAL)
        ):
            return
        known.busy, known.began, known.seen = True, now, seen
        stuck, polled = readiness.stuck_members(watched, view.verdict.primary), PolledReplicas.of(view)
        self._worker.submit(self._check, config, known, stuck, revision, polled).add_done_callback(self._on_done)

    def _check(
        self, config: ClusterConfig, known: _CheckState, stuck: Mapping[str, str], revision: int, polled: PolledReplicas
    ) -> None:
        every = min(config.survey_every, MIN_INTERVAL)
        try:
            found = with_rejections(self._ask(config, stuck), known.found, revision)
            found = dataclasses.replace(found, polled=polled)
            good, confirmed = not (found.reasons or found.risks or found.outages or found.damage), known.had_findings
            if found.outages:
                since = known.found.outage_since if known.found else None
                found = dataclasses.replace(found, outage_since=since or found.at)
            if good or confirmed or found.unreplicated or found.damage:
                known.found = found
                every = config.survey_every if good else min(config.survey_every, 3 * MIN_INTERVAL)
            known.had_findings = not good
        except HaError as error:
            self._on_error(config.name, error)
        finally:
            # Jitter spreads the checks of hundreds of clusters.
            known.due = self._clock() + every * (0.5 + self._chance() / 2)
            known.busy = False

    def _on_done(self, done: concurrent.futures.Future[None]) -> None:
        error = None if done.cancelled() else done.exception()
        if error is not None:
            self._on_error("", error)

    def forget(self, cluster: str) -> None:
        self._known.pop(cluster, None)

    def close(self) -> None:
        self._worker.shutdown(wait=True, cancel_futures=True)
