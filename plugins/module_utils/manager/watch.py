# SPDX-License-Identifier: BSD-2-Clause
"""The monitoring loop: polls each cluster in every tick, judges it and starts actions. Implements ``api.Api``.

One thread polls and judges. Recoveries and hooks run in their own thread pools. API callers use further threads, and
read values that are replaced atomically, never modified.
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import dataclasses
import heapq
import itertools
import math
import os
import resource
import socket
import threading
import time
from typing import Any, Callable, Iterator, Mapping, Optional, Sequence

from ..advice.read import advising
from ..advice.steps import Advice
from ..errors import HaError
from ..failover.interrupted import InterruptedRuns
from ..failover.plan import PLANNED
from ..services.service_log import ERROR, INFO, WARNING
from ..topology.lineage import first_term_of_timeline
from ..topology.observe import Members
from ..version import VERSION
from . import failover_time, forced_promotions, policy, readiness, restarts, throttle, verdict, write_stall
from .advisor import Advisor, Ask
from .backups import Backups
from .config import ClusterConfig, Config
from .connections import Links, Round, Target
from .failover_connections import FailoverConnections
from .full_check import FullChecks, RunCheck, run_full_check
from .groups import Groups, explained
from .history import History
from .maintenance import IsDue, Maintain, Maintenance, MemberOperation, is_due, run_operation
from .policy import Act, NoAction, Situation
from .proxies import Proxies
from .recover import Cause, FailOver, Recovery, record_dry_run, run_failover
from .repairs import Repairs
from .sample import Sample
from .status import cluster_status, explain
from .verdict import ClusterState, Tick, Verdict
from .view import View
from .watched_cluster import Claims, WatchedCluster
from .withdrawals import Read, Withdrawals

Log = Callable[[int, str], None]

MIN_POLL_GAP = 0.02
"""Minimum seconds between two polls of one cluster, whatever triggers them."""

SLOTS = 20
"""Clusters are polled in this many groups spread over a tick: neither all at once nor with one wake-up each."""

EXPLAIN_SECONDS = 2.0

JOURNALS_EVERY, JOURNALS_EVERY_WHEN_ILL = 60.0, 5.0
"""Seconds between two scans for an interrupted failover of another process on this host. Such a run leaves the cluster
unhealthy, unless it had completed the promotion.
"""

RESTORE = "restore_cluster"
"""The name under which the recoveries of an earlier timeline are acknowledged."""

_QUIET = frozenset({verdict.HEALTHY, verdict.CONTROLLER_CUT})


class Manager:
    """Monitors the configured clusters and serves the UI.

    ``run`` loops until ``stop``; ``reload`` applies a new configuration. Tests can replace the failover and maintenance
    functions, ``links`` and the clocks. With ``kept``, failovers run on its connections. With ``withdrawn``, it reports
    the withdrawn proofs which that function reads. With ``proxies``, it knows what the HAProxy hosts can reach.
    With ``advise``, the status has a next step. With ``promotions``, the history has the forced promotions.
    """

    def __init__(
        self,
        config: Config,
        history: History,
        log: Log,
        *,
        links: Optional[Links] = None,
        do: FailOver = run_failover,
        kept: Optional[FailoverConnections] = None,
        maintain: Maintain = run_operation,
        is_due: IsDue = is_due,
        survey: RunCheck = run_full_check,
        backups: Optional[Backups] = None,
        withdrawn: Optional[Read] = None,
        proxies: Optional[Proxies] = None,
        advise: Ask = lambda *_cluster: Advice(),
        promotions: forced_promotions.ReadPromotions = lambda *_cluster: (),
        clock: Callable[[], float] = time.monotonic,
        wall: Callable[[], float] = time.time,
    ) -> None:
        self._config = config
        self._history = history
        self._log = log
        self._clock = clock
        self._wall = wall
        self._do = kept.fail_over if kept else do
        self._kept = kept
        self._proxies = proxies
        self._maintain = maintain
        self._links = links or Links(clock=clock)
        self._interrupted = InterruptedRuns(config.journal_directory, wall=wall)
        self._started_at = wall()
        self._tick_late = 0.0
        self._tick_took: Optional[float] = None
        self._clusters: dict[str, WatchedCluster] = {}
        self._timers: list[tuple[float, int, str]] = []
        self._count = itertools.count()
        self._guard = threading.Lock()
        self._claims = Claims()
        self._recoveries = concurrent.futures.ThreadPoolExecutor(config.recoveries_at_once, "recovery")
        self._operations = concurrent.futures.ThreadPoolExecutor(config.recoveries_at_once, "operation")
        self._hooks = concurrent.futures.ThreadPoolExecutor(32, "hooks")
        self._ending = threading.Event()
        self._journals = concurrent.futures.ThreadPoolExecutor(1, "journals")
        self._surveys = FullChecks(
            lambda name, error: self._log(WARNING, f"{name}: full check failed: {error}"), ask=survey
        )
        self._advisor = Advisor(
            advise,
            config.journal_directory,
            lambda name, error: self._log(WARNING, f"{name}: no advice: {error}"),
            clock,
        )
        self._promotions = promotions
        self._backups = backups or Backups(lambda name, why: self._log(WARNING, f"{name}: backups: {why}"))
        self._groups = Groups(history, self._submit_hooks, lambda line: self._log(WARNING, line))
        self._repairs = Repairs(
            history,
            self._claims,
            log,
            submit=lambda task: self._operations.submit(task).add_done_callback(self._on_task_done),
            failover_holds=self._current_holds,
            maintenance=self._maintenance,
            is_due=is_due,
            clock=clock,
        )
        self._withdrawals = (
            Withdrawals(history, config.journal_directory, self._notify, log, read=withdrawn, clock=clock, wall=wall)
            if withdrawn
            else None
        )
        self._ended: list[tuple[str, concurrent.futures.Future[Mapping[str, Any]]]] = []
        self._next_config: Optional[Config] = None
        self._stopped = False
        self._apply_config(config)
        for entry in history.close_interrupted():
            if entry["trigger"] == policy.MAINTENANCE:
                what = f"{entry['operation']} of {entry['member']}"
                self._log(WARNING, f"{entry['cluster']}: {what} ({entry['id']}) was interrupted; run it again")
                continue
            self._log(WARNING, f"{entry['cluster']}: recovery {entry['id']} was interrupted; resuming it")
            if entry["cluster"] in self._clusters:
                self._clusters[entry["cluster"]].resume = entry

    # --- the loop ----------------------------------------------------------------------------------------------------
    def run(self) -> None:
        """Run the loop until ``stop`` is called."""
        while not self._stopped:
            self.step(self._clock() + 1.0)

    def step(self, until: float) -> None:
        """Poll the clusters that are due, and handle events until the next one is due or until ``until``."""
        with self._guard:
            fresh, self._next_config = self._next_config, None
        if fresh is not None:
            self._apply_config(fresh)
        now = self._clock()
        while self._timers and self._timers[0][0] <= now:
            _when, _number, name = heapq.heappop(self._timers)
            cluster = self._clusters.get(name)
            # A heap entry can be out of date: the cluster's own due time is authoritative.
            if cluster is not None and cluster.next_at() <= now:
                self._poll(cluster, now)
        if self._timers:
            until = min(until, self._timers[0][0])
        for event in self._links.poll(until):
            cluster = self._clusters.get(event.cluster)
            if cluster is None:
                continue
            if isinstance(event, Round):
                self._on_round(cluster, event)
            else:
                self._schedule_poll(cluster, self._clock())
        while self._ended:
            self._on_ended(*self._ended.pop(0))

    def stop(self) -> None:
        """Stop the loop. Safe to call from any thread and from a signal handler."""
        self._stopped = True
        self._links.wake()

    def reload(self, config: Config) -> None:
        """Schedule a new configuration for the next step of the loop. Safe to call from any thread."""
        with self._guard:
            self._next_config = config
        self._links.wake()

    def close(self) -> None:
        """Shut down after ``run``, waiting for any running recovery and for one attempt of its hooks."""
        self._ending.set()
        self._groups.configure(())
        self._recoveries.shutdown(wait=True)
        self._operations.shutdown(wait=True)
        if self._withdrawals:
            self._withdrawals.close()
        self._hooks.shutdown(wait=True)
        self._journals.shutdown(wait=True)
        self._surveys.close()
        self._advisor.close()
        self._repairs.close()
        self._backups.close()
        if self._proxies:
            self._proxies.close()
        self._links.close()
        while self._ended:
            self._on_ended(*self._ended.pop(0))

    def _apply_config(self, config: Config) -> None:
        now, wall = self._clock(), self._wall()
        self._config = config
        self._groups.configure([c for c in config.clusters if c.innodb_cluster])
        ours = [c for c in config.clusters if not c.innodb_cluster]
        for name in sorted(set(self._clusters) - {c.name for c in ours}):
            self._links.set(name, ())
            self._log(INFO, f"{name}: no longer monitored")
            self._surveys.forget(name)
            self._advisor.forget(name)
            self._backups.forget(name)
            if self._proxies:
                self._proxies.forget(name)
            if self._kept:
                self._kept.forget(name)
        clusters = {}
        for number, single in enumerate(ours):
            self._links.set(single.name, [Target(m, single.login) for m in single.members])
            known = self._clusters.get(single.name)
            if known is None:
                # Give the first connections a moment.
                due = now + single.timing.tick * (0.5 + number % SLOTS / SLOTS)
                known = WatchedCluster(single, now, wall, due)
            elif known.config != single:
                known.config = single
                known.view = dataclasses.replace(known.view, config=single)
            clusters[single.name] = known
            self._schedule(known)
        self._clusters = clusters

    def _schedule(self, cluster: WatchedCluster) -> None:
        heapq.heappush(self._timers, (cluster.next_at(), next(self._count), cluster.config.name))

    def _schedule_poll(self, cluster: WatchedCluster, when: float) -> None:
        """Schedule an extra poll at ``when``, but not too soon after the previous poll."""
        when = max(when, cluster.last_asked + MIN_POLL_GAP)
        if when < cluster.due and (cluster.extra is None or when < cluster.extra):
            cluster.extra = when
            self._schedule(cluster)

    def _poll(self, cluster: WatchedCluster, now: float) -> None:
        timing = cluster.config.timing
        if cluster.due <= now:
            cluster.asked_for = cluster.due
            # Keep the fixed schedule, and skip the ticks that were missed.
            missed = int((now - cluster.due) / timing.tick)
            cluster.due += (missed + 1) * timing.tick
        else:
            cluster.asked_for = now if cluster.extra is None else cluster.extra
        cluster.extra = None
        cluster.last_asked = now
        if not self._links.ask(cluster.config.name, timing.deadline):
            # The previous round is still in progress: poll again after it.
            self._schedule_poll(cluster, now + 2 * MIN_POLL_GAP)
        self._schedule(cluster)

    def _on_round(self, cluster: WatchedCluster, ended: Round) -> None:
        config = cluster.config
        timing = config.timing
        took = ended.ended_at - ended.asked_at
        lateness = max(ended.asked_at - cluster.asked_for, took - timing.deadline, 0.0)
        self._tick_late, self._tick_took = lateness, took
        tick = Tick(ended.asked_at, ended.ended_at, ended.answers, late=lateness > timing.late)
        self._backups.tick(config)
        if self._history.unwritable:
            self._history.writable()
        watched = verdict.record_tick(cluster.view.watched, tick)
        if watched.term is not None and watched.term is not cluster.view.watched.term:
            # A restore is an operator's answer to whatever happened on the earlier timelines.
            self._history.acknowledge_before(config.name, first_term_of_timeline(watched.term.term), RESTORE)
        detected = verdict.judge(watched, timing, config.cut)
        watched = verdict.store_suspicion(watched, detected)
        now = self._wall()
        stall = self._assess_stall(cluster, watched, detected, now)
        found = write_stall.amend(detected, stall)
        cluster.commits = detected.verdict == verdict.HEALTHY or detected.alone
        if cluster.commits and not (stall.symptom and stall.symptom.total):
            cluster.good_at = now
            if cluster.check_refusals and not stall.symptom:
                # A refusal changed nothing, so none needs an operator once its primary takes writes again.
                cluster.check_refusals = False
                done = self._journals.submit(self._history.acknowledge_refusals, config.name, found.primary_uuid)
                done.add_done_callback(self._on_task_done)
        cluster.restarts = restarts.update(cluster.restarts, watched.term, tick.answers, found.primary, now)
        decision = self._decide(cluster, found, watched, now)
        self._publish(cluster, watched, found, decision, stall, now)
        self._look_closer(cluster, decision)
        if found.poll_again is not None:
            self._schedule_poll(cluster, ended.asked_at + found.poll_again)
        # A partitioned manager must not act, and resuming can wait.
        if cluster.resume is not None and watched.term is not None and found.verdict != verdict.CONTROLLER_CUT:
            self._resume_failover(cluster, found, watched, now)
        elif isinstance(decision, Act):
            self._act(cluster, decision, watched, found, now)
        else:
            # A stall does not stop the repairs: one of them may end it.
            self._check_journals(cluster, detected, now)
            if not self._config.dry_run:
                self._repairs.tick(cluster, detected, tick, now)
            self._surveys.tick(cluster.view)
            if self._withdrawals and (query := self._withdrawals.tick(cluster.view)):
                query.add_done_callback(self._on_task_done)
            if self._kept and not self._claims.holds(config.name) and not self._config.dry_run:
                self._kept.tick(config, [name for name, answer in tick.answers.items() if isinstance(answer, Sample)])

    def _look_closer(self, cluster: WatchedCluster, decision: policy.Decision) -> None:
        """Start the queries for what the polls do not show: the next step, and a forced promotion."""
        name, view, term = cluster.config.name, cluster.view, cluster.view.watched.term
        self._advisor.tick(
            view,
            self._surveys.of(name),
            has_withdrawals=bool(self._history.open_withdrawals(name)),
            is_acting=isinstance(decision, Act) or self._claims.holds(name),
        )
        # The polls do not read whether a term is proven.
        if term and term.term != cluster.recorded_term and view.outlook.writes in (readiness.OPEN, readiness.UNSAFE):
            cluster.recorded_term = term.term
            self._operations.submit(self._record_forced, cluster).add_done_callback(self._on_task_done)

    def _record_forced(self, cluster: WatchedCluster) -> None:
        try:
            found = self._promotions(cluster.config, cluster.view.verdict.primary)
        except HaError:
            cluster.recorded_term = 0
        else:
            forced_promotions.record(self._history, cluster.config, found)

    def _assess_stall(
        self, cluster: WatchedCluster, watched: ClusterState, found: Verdict, now: float
    ) -> write_stall.Stall:
        config, before = cluster.config, cluster.view.stall
        if self._proxies:
            self._proxies.tick(config)
        stall = write_stall.assess(
            before, watched, found, config, self._proxies.of(config.name) if self._proxies else ()
        )
        if stall.term > before.term and before.was_nearly_due:
            cluster.stall_ended = (before.term, now)
        return stall

    def _publish(
        self,
        cluster: WatchedCluster,
        watched: ClusterState,
        found: Verdict,
        decision: policy.Decision,
        stall: write_stall.Stall,
        now: float,
    ) -> None:
        before = cluster.view
        changed = before.verdict.verdict != found.verdict
        since = now if changed else before.since
        seen = readiness.update_write_state(before.outlook, watched, found, cluster.config.timing, now)
        candidates, limit = cluster.config.electable(found.primary), cluster.config.max_failover_lag
        estimate = failover_time.of_semi_sync(before.estimate, watched, found.primary, candidates, limit, now)
        cluster.view = View(cluster.config, watched, found, decision, since, now, seen, estimate, stall)
        if changed:
            level = INFO if found.verdict == verdict.HEALTHY else WARNING
            because = f": {'; '.join(found.reasons)}" if found.reasons else ""
            self._log(level, f"{cluster.config.name}: {found.verdict}{because}")
        for note in found.notes:
            if note not in before.verdict.notes:
                self._log(WARNING, f"{cluster.config.name}: {note}")
        if decision.action != before.decision.action and decision.action != policy.NONE:
            self._log(WARNING, f"{cluster.config.name}: {decision.action}: {'; '.join(decision.reasons)}")

    # --- decisions and actions ---------------------------------------------------------------------------------------
    def _decide(self, cluster: WatchedCluster, found: Verdict, watched: ClusterState, now: float) -> policy.Decision:
        quiet = found.verdict in _QUIET or (found.verdict == verdict.DEGRADED and not found.closed)
        if quiet and not self._claims.holds(cluster.config.name):
            return NoAction()
        situation = self._situation(cluster, watched)
        if found.verdict in policy.DEATHS or found.stalled:
            situation = dataclasses.replace(situation, running=cluster.config.name in self._claims.recoveries)
        return policy.decide(found, cluster.config.rules, situation, now)

    def _situation(self, cluster: WatchedCluster, watched: ClusterState) -> Situation:
        name = cluster.config.name
        return Situation(
            attempts=self._history.attempts(name),
            pause=self._history.pause_of(name),
            running=self._claims.holds(name),
            busy=len(self._claims.recoveries) >= self._config.recoveries_at_once,
            term=watched.term.term if watched.term else 0,
            healthy_at=cluster.good_at or 0.0,
            returned_at=cluster.restarts.returned_at,
            booting_since=cluster.restarts.booting_since,
            stall_ended=cluster.stall_ended,
        )

    def _act(self, cluster: WatchedCluster, act: Act, watched: ClusterState, found: Verdict, now: float) -> None:
        config = cluster.config
        # ``closed``: the primary is reachable, but an unfinished failover from it must be completed.
        cut = found.verdict in verdict.ALIVE_BUT_BLOCKED or found.closed
        cause = Cause(
            verdict=found.verdict,
            reasons=found.reasons,
            old_primary=found.primary,
            old_primary_uuid=found.primary_uuid,
            term=watched.term.term if watched.term else 0,
            quiet=verdict.quiet_heartbeat_counts(watched, config.timing),
            silent=not cut,
            cut=cut,
            unreachable=verdict.unresponsive(watched, config.timing),
            round_trip=verdict.slowest_answer(watched),
            committed=watched.committed,
            moves=cluster.view.stall.moves,
            unfit=tuple(cluster.view.stall.unfit),
        )
        if act.dry_run:
            try:
                recorded = record_dry_run(self._history, config, cause, now)
            except HaError as error:
                self._log(ERROR, f"{config.name}: {error}")
                return
            self._log(WARNING, f"{config.name}: dry run: would replace {found.primary} ({recorded['id']})")
            return
        self._begin(cluster, cause)

    def _resume_failover(self, cluster: WatchedCluster, found: Verdict, watched: ClusterState, now: float) -> None:
        """Resume, once, a failover that an earlier manager or a module started.

        The procedure finds its journal, and rolls forward if the promotion had begun, otherwise back.
        """
        entry = cluster.resume or {}
        if self._current_holds(cluster, now):
            return
        cluster.resume = None
        cluster.resumed.add(str(entry.get("id")))
        cause = Cause(
            verdict=str(entry.get("verdict") or found.verdict),
            reasons=(f"resuming the interrupted run {entry.get('id')}",),
            old_primary=str(entry.get("old_primary") or found.primary),
            old_primary_uuid=str(entry.get("old_primary_uuid") or found.primary_uuid),
            term=int(entry.get("old_term") or (watched.term.term if watched.term else 0)),
            cut=entry.get("verdict") in verdict.ALIVE_BUT_BLOCKED and entry.get("trigger") == policy.AUTOMATIC,
            committed=watched.committed,
        )
        self._begin(cluster, cause)

    def _check_journals(self, cluster: WatchedCluster, found: Verdict, now: float) -> None:
        """Scan this host's failover journals for an interrupted run, of a module or of the manager.

        A dead primary needs no scan: its failover resumes the run anyway. The scan runs in its own thread, because a
        disk can be slow.
        """
        if found.verdict not in (verdict.HEALTHY, verdict.DEGRADED):
            return
        every = JOURNALS_EVERY if found.verdict == verdict.HEALTHY else JOURNALS_EVERY_WHEN_ILL
        at = self._clock()
        if at - cluster.journals_at < every or self._current_holds(cluster, now):
            return
        cluster.journals_at = at
        cluster.journals = self._journals.submit(self._find_interrupted, cluster)
        cluster.journals.add_done_callback(self._on_task_done)

    def _on_task_done(self, done: concurrent.futures.Future[None]) -> None:
        error = None if done.cancelled() else done.exception()
        if error is not None:
            self._log(ERROR, f"a background task failed with {type(error).__name__}: {error}")

    def _find_interrupted(self, cluster: WatchedCluster) -> None:
        name = cluster.config.name
        try:
            left = self._interrupted.of(name)
        except HaError as error:
            if error.message != cluster.journal_trouble:
                self._log(ERROR, f"{name}: automatic failover is impossible: {error}")
            cluster.journal_trouble = error.message
            return
        cluster.journal_trouble = ""
        if left is None or left.run_id in cluster.resumed:
            return
        if self._claims.holds(name):
            cluster.journals_at = -math.inf  # scan again as soon as that has ended
            return
        self._log(WARNING, f"{name}: run {left.run_id} was interrupted; resuming it")
        begin = left.last("begin") or {}
        cluster.resume = {"id": left.run_id, "old_primary": begin.get("old_primary")}
        self._links.wake()

    def _current_holds(self, cluster: WatchedCluster, now: float) -> Sequence[str]:
        """Return what would block automatic action if the primary failed now."""
        decided = self._after_death(cluster, now)
        if isinstance(decided, Act):
            return ("dry run",) if decided.dry_run else ()
        return decided.reasons

    def _after_death(self, cluster: WatchedCluster, now: float) -> policy.Decision:
        """Return what the policy would decide if the primary failed now."""
        watched = cluster.view.watched
        uuid = watched.term.primary_uuid if watched.term else ""
        death = Verdict(verdict.DEAD, (), cluster.view.verdict.primary, uuid)
        return policy.decide(death, cluster.config.rules, self._situation(cluster, watched), now)

    def _begin(self, cluster: WatchedCluster, cause: Cause) -> None:
        config = cluster.config
        if not self._claims.take(
            config.name, self._claims.recoveries, urgent=cause.verdict in policy.DEATHS or bool(cause.moves)
        ):
            return
        self._log(WARNING, f"{config.name}: failing over from {cause.old_primary} ({cause.verdict})")
        recovery = self._recovery(config)
        stall = cluster.view.stall
        last_good = cluster.good_at
        if cause.moves and stall.symptom:
            last_good = self._wall() - stall.lasted if stall.symptom.total else None
        future = self._recoveries.submit(recovery.automatic, cause, last_good)

        def on_done(done: concurrent.futures.Future[Mapping[str, Any]]) -> None:
            self._ended.append((config.name, done))
            self._links.wake()

        future.add_done_callback(on_done)
        future.add_done_callback(lambda _done: self._submit_hooks(recovery))

    def _recovery(self, config: ClusterConfig) -> Recovery:
        return Recovery(config, self._history, self._config.journal_directory, do=self._do, wall=self._wall)

    def _maintenance(self, config: ClusterConfig) -> Maintenance:
        return Maintenance(config, self._history, do=self._maintain, wall=self._wall)

    def _submit_hooks(self, recovery: Recovery) -> None:
        self._hooks.submit(recovery.run_after_hooks, self._ending.wait)

    def _notify(self, config: ClusterConfig, recorded: Mapping[str, Any]) -> None:
        recovery = self._recovery(config)
        recovery.adopt(recorded)
        self._submit_hooks(recovery)

    def _on_ended(self, name: str, done: concurrent.futures.Future[Mapping[str, Any]]) -> None:
        self._claims.release(name, self._claims.recoveries)
        error = done.exception()
        if error is not None:
            # A bug: log it, record it if possible, and keep monitoring the other clusters.
            self._log(ERROR, f"{name}: the recovery failed with {type(error).__name__}: {error}")
            for entry in self._history.entries(name, 1):
                if entry["outcome"] == policy.RUNNING:
                    self._history.remember(
                        entry["id"],
                        outcome=policy.FAILED,
                        ended_at=self._wall(),
                        codes=["defect"],
                        refusal=[str(error)],
                    )
            return
        ended = done.result()
        if ended["outcome"] == policy.PROMOTED:
            self._log(
                WARNING, f"{name}: {ended['new_primary']} is primary in term {ended['term']} ({ended['zero_loss']})"
            )
        elif ended["outcome"] == policy.SUPERSEDED:
            self._log(INFO, f"{name}: {'; '.join(ended['notes'])}")
        else:
            self._log(ERROR, f"{name}: {ended['outcome']}: {'; '.join(ended['refusal'])}")
        cluster = self._clusters.get(name)
        if cluster is not None:
            cluster.check_refusals = True
            self._schedule_poll(cluster, self._clock())

    # --- the api ----------------------------------------------------------------------------------------------------
    def _cluster(self, name: str) -> WatchedCluster:
        found = self._clusters.get(name)
        if name in self._groups.status():
            raise HaError(
                "group_elects_itself",
                f"{name} is an InnoDB Cluster: it elects its own primary, and the manager only monitors it",
                next_step="To move the primary, run the playbook lossless.mysql_ha.switchover. If it does not commit,"
                " run mysql-ha failover.",
            )
        if found is None:
            raise HaError(
                "unknown_cluster",
                f"there is no cluster {name!r}",
                evidence={"clusters": sorted(self._clusters)},
                next_step="Run mysql-ha clusters to list the clusters.",
            )
        return found

    def status(self) -> Mapping[str, Any]:
        clusters = dict(self._clusters)
        used = resource.getrusage(resource.RUSAGE_SELF)
        now, monotonic = self._wall(), self._clock()
        return {
            "manager": {
                "version": VERSION,
                "host": socket.gethostname(),
                "pid": os.getpid(),
                "started_at": self._started_at,
                "now": now,
                "dry_run": self._config.dry_run,
                "clusters": len(self._config.clusters),
                "members": sum(len(c.members) for c in self._config.clusters),
                "tick_s": self._config.tick,
                "tick_late_s": round(self._tick_late, 4),
                "tick_duration_s": round(self._tick_took, 4) if self._tick_took is not None else None,
                "cpu_s": round(used.ru_utime + used.ru_stime, 3),
            },
            "clusters": {
                **{name: self._status_of(cluster, now, monotonic) for name, cluster in clusters.items()},
                **self._groups.status(),
            },
        }

    def _status_of(self, cluster: WatchedCluster, now: float, monotonic: float) -> dict[str, Any]:
        name = cluster.config.name
        known = self._backups.of(name)
        return cluster_status(
            cluster.view,
            self._history.pause_of(name),
            self._history.last(name),
            self._history.attempts(name),
            now,
            monotonic,
            after_death=self._after_death(cluster, now),
            survey=self._surveys.of(name),
            backups=known.as_json() if known is not None else None,
            withdrawals=self._history.open_withdrawals(name),
            risks=self._history.problems(),
            advice=self._advisor.of(name),
        )

    def throttle(self, cluster: str) -> Mapping[str, Any]:
        config, now = self._config.cluster(cluster) or self._cluster(cluster).config, self._wall()
        entry = self._groups.status().get(cluster) or self._status_of(self._cluster(cluster), now, self._clock())
        return throttle.check(entry, config.throttle_lag, now)

    def recoveries(self, cluster: str = "", limit: int = 100) -> Sequence[Mapping[str, Any]]:
        if cluster and cluster not in self._groups.status():
            self._cluster(cluster)
        return self._history.entries(cluster, limit)

    def _names(self, cluster: str) -> list[str]:
        """Return the named cluster of either topology, or all clusters if the name is empty."""
        if cluster:
            return [(self._config.cluster(cluster) or self._cluster(cluster).config).name]
        return sorted(each.name for each in self._config.clusters)

    def pause(self, cluster: str, by: str, reason: str, until: Optional[float]) -> Mapping[str, Any]:
        names = self._names(cluster)
        self._history.pause(names, by, reason, until)
        self._log(WARNING, f"{', '.join(names)}: paused by {by}: {reason}")
        return {"clusters": names, "by": by, "reason": reason, "until": until}

    def resume(self, cluster: str, by: str) -> Mapping[str, Any]:
        names = self._names(cluster)
        self._history.resume(cluster, by)
        self._log(INFO, f"{', '.join(names)}: resumed by {by}")
        return {"clusters": names, "by": by}

    def acknowledge(self, recovery: str, by: str) -> Mapping[str, Any]:
        entry = self._history.acknowledge(recovery, by)
        self._log(INFO, f"{entry['cluster']}: recovery {recovery} acknowledged by {by}")
        return entry

    def switchover(self, cluster: str, to: str, by: str, long_writers: str = "") -> Mapping[str, Any]:
        with self._requested(cluster, f"switchover to {to}, requested by {by}") as (recovery, cause):
            return recovery.switchover(to, by, cause, long_writers)

    def failover(self, cluster: str, to: str, by: str) -> Mapping[str, Any]:
        if cluster in self._groups.status():
            return self._groups.failover(cluster, to, by)
        with self._requested(cluster, f"failover to {to}, requested by {by}", urgent=True) as (recovery, cause):
            return recovery.failover(to, by, cause)

    @contextlib.contextmanager
    def _requested(self, cluster: str, what: str, *, urgent: bool = False) -> Iterator[tuple[Recovery, Cause]]:
        """Claim the cluster for an operator who moves its primary, and run the hooks afterwards."""
        known = self._cluster(cluster)
        recovery = self._recovery(known.config)
        with self._exclusive(known, self._claims.recoveries, urgent=urgent) as cause:
            self._log(WARNING, f"{cluster}: {what}")
            try:
                with advising(lambda: self._advisor.ask_now(known.view)):
                    yield recovery, cause
            finally:
                self._submit_hooks(recovery)

    def maintain(self, cluster: str, member: str, operation: str, by: str, reason: str) -> Mapping[str, Any]:
        known = self._cluster(cluster)
        names = [m.name for m in known.config.members]
        if member not in names:
            raise HaError(
                "unknown_member",
                f"there is no member {member!r} in {cluster}",
                evidence={"members": names},
                next_step="Run mysql-ha status CLUSTER to list the members.",
            )
        asked = MemberOperation(member, operation, by, reason)
        with self._exclusive(known, self._claims.operations) as cause:
            self._log(WARNING, f"{cluster}: {operation} of {member}, requested by {by}: {reason or 'no reason given'}")
            return self._maintenance(known.config).run(asked, cause)

    @contextlib.contextmanager
    def _exclusive(self, cluster: WatchedCluster, claims: set[str], *, urgent: bool = False) -> Iterator[Cause]:
        """Claim the cluster for an operator's request, and yield its current state as the cause.

        :raises HaError: ``recovery_running``.
        """
        name = cluster.config.name
        if not self._claims.take(name, claims, urgent=urgent):
            raise HaError(
                "recovery_running",
                f"a recovery of {name} is running",
                next_step="Wait for it to finish, then run mysql-ha status.",
            )
        try:
            watched, verdict_now = cluster.view.watched, cluster.view.verdict
            yield Cause(
                verdict=verdict_now.verdict,
                committed=watched.committed,
                round_trip=verdict.slowest_answer(watched),
                moves=(PLANNED,) if cluster.view.stall.cuts_clients_off else (),
                unfit=tuple(cluster.view.stall.unfit),
                old_primary=verdict_now.primary,
                old_primary_uuid=verdict_now.primary_uuid,
                term=watched.term.term if watched.term else 0,
            )
        finally:
            self._claims.release(name, claims)

    def explain(self, cluster: str) -> Mapping[str, Any]:
        group = self._groups.status().get(cluster)
        if group:
            return explained(cluster, group)
        known = self._cluster(cluster)
        pool = Members(known.config.candidates, known.config.login, connect_within=EXPLAIN_SECONDS, witnesses=True)
        try:
            observation = pool.observe(within=EXPLAIN_SECONDS)
        finally:
            pool.close()
        found = explain(known.view, observation, self._current_holds(known, self._wall()))
        return {**found, "advice": self._advisor.ask_now(known.view).as_result()}
