# SPDX-License-Identifier: BSD-2-Clause
"""Schedules and runs the repairs that ``auto_repair.py`` finds necessary."""

from __future__ import annotations

import functools
import math
from typing import Callable, Sequence

from ..errors import HaError
from ..replication.member import BRING_BACK, FOLLOW, START, TAKE_OUT
from ..replication.reopen import REOPEN
from ..services.service_log import INFO, WARNING
from . import auto_repair, policy, verdict
from .config import ClusterConfig
from .fence import fence_old_primary
from .history import MANAGER, History
from .maintenance import AutomaticRebuild, IsDue, Maintenance, MemberOperation
from .policy import Situation
from .recover import Cause
from .repointer import Repointer
from .sample import Sample
from .verdict import Tick, Verdict
from .watched_cluster import Claims, WatchedCluster

_REGISTER = (BRING_BACK, MANAGER, "it rejoined")
_REBUILD = (TAKE_OUT, MANAGER, "it is rebuilt automatically")
_AFTER_REBUILD = (BRING_BACK, MANAGER, "its rebuild has ended")
_START = (START, MANAGER, "its receiver had stopped with an error")
_DISABLE_SOURCE_SEMI_SYNC = (START, MANAGER, "it had source-side semi-sync enabled")
_FORCE_START = (START, MANAGER, "its receiver was stopped and writes were unavailable")


class Repairs:
    """Checks after each poll which repairs a cluster needs, and starts them.

    :param submit: runs a task in a worker thread.
    :param failover_holds: returns the reasons that would block an automatic failover.
    """

    def __init__(
        self,
        history: History,
        claims: Claims,
        log: Callable[[int, str], None],
        *,
        submit: Callable[[Callable[[], None]], None],
        failover_holds: Callable[[WatchedCluster, float], Sequence[str]],
        maintenance: Callable[[ClusterConfig], Maintenance],
        is_due: IsDue,
        clock: Callable[[], float],
    ) -> None:
        self._history, self._claims, self._log, self._clock = history, claims, log, clock
        self._submit, self._failover_holds = submit, failover_holds
        self._maintenance, self._is_due = maintenance, is_due
        self._repointer = Repointer(lambda line: log(WARNING, line), clock=clock)

    def tick(self, cluster: WatchedCluster, found: Verdict, tick: Tick, now: float) -> None:
        self._check_repairs(cluster, found, tick, now)
        self._check_closed_primary(cluster, found, tick, now)
        self._check_sources(cluster, found, tick, now)

    def close(self) -> None:
        self._repointer.close()

    def _check_repairs(self, cluster: WatchedCluster, found: Verdict, tick: Tick, now: float) -> None:
        """Register a member, restart its receiver or take it out for a rebuild: one at a time, in a worker thread."""
        term = cluster.view.watched.term
        if found.verdict not in (verdict.HEALTHY, verdict.DEGRADED) or term is None:
            return
        if not cluster.config.rules.rejoin:
            return
        # Registering needs a writable primary; restarting a receiver may be what lets the primary become writable.
        came_back = () if found.closed else auto_repair.members_to_register(term, tick.answers, cluster.config.members)
        back = dict.fromkeys(came_back, _REGISTER)
        back.update(
            dict.fromkeys(auto_repair.replicas_with_source_semi_sync(term, tick.answers), _DISABLE_SOURCE_SEMI_SYNC)
        )
        back.update(dict.fromkeys(auto_repair.failed_receivers(term, tick.answers), _START))
        stopped = auto_repair.stopped_receivers(term, tick.answers)
        back.update(dict.fromkeys(stopped, _FORCE_START))
        if cluster.commits and not found.closed:
            back.update(dict.fromkeys(auto_repair.rebuilt_members(term, tick.answers), _AFTER_REBUILD))
            back.update(dict.fromkeys(auto_repair.members_to_rebuild(term, tick.answers), _REBUILD))
        grace = dict.fromkeys(stopped, (0, self._clock() + auto_repair.OPERATOR_GRACE))
        cluster.returns = {name: tried for name, tried in {**grace, **cluster.returns}.items() if name in back}
        due = [name for name in back if cluster.returns.get(name, (0, 0.0))[1] <= self._clock()]
        if not due or self._failover_holds(cluster, now):
            return
        if self._claims.take(cluster.config.name, self._claims.operations):
            asked, sample = MemberOperation(due[0], *back[due[0]]), tick.answers.get(due[0])
            if asked.operation == TAKE_OUT and isinstance(sample, Sample):
                asked = AutomaticRebuild(asked.member, TAKE_OUT, MANAGER, f"{asked.reason}, because {sample.damage}")
            self._submit(functools.partial(self._bring_back, cluster, asked))

    def _bring_back(self, cluster: WatchedCluster, asked: MemberOperation) -> None:
        refused = cluster.returns.get(asked.member, (0, 0.0))[0]
        why = self._run_automatic(cluster, asked, self._is_due)
        longest = auto_repair.REGISTER_RETRY_MAX if asked.operation == BRING_BACK else auto_repair.RETRY_MAX
        cluster.returns[asked.member] = (refused + 1, self._clock() + auto_repair.retry_delay(refused + 1, longest))
        if why and not refused:
            self._log(WARNING, f"{cluster.config.name}: {asked.member}: {asked.reason}; not done yet: {why}")

    def _check_sources(self, cluster: WatchedCluster, found: Verdict, tick: Tick, now: float) -> None:
        """Fence or repoint the members that missed a change of primary, while the primary is healthy."""
        term, config = cluster.view.watched.term, cluster.config
        allowed = cluster.commits and config.rules.rejoin
        names: Sequence[str] = ()
        repair = functools.partial(self._follow, cluster)
        if term is not None and allowed:
            if names := auto_repair.old_primaries_to_fence(term, tick.answers):
                repair = functools.partial(fence_old_primary, config, term=term)
            else:
                names = auto_repair.replicas_to_repoint(term, tick.answers)
        if names and self._failover_holds(cluster, now):
            names = ()
        self._repointer.tick(config.name, names, repair)

    def _follow(self, cluster: WatchedCluster, member: str) -> str:
        asked = MemberOperation(member, FOLLOW, MANAGER, "it is not replicating from the primary")
        try:
            why = self._is_due(cluster.config, asked.request)
        except HaError as error:
            why = str(error)
        if why or not cluster.commits or not self._claims.take(cluster.config.name, self._claims.operations):
            return why
        return self._run_automatic(cluster, asked, lambda _config, _request: "")

    def _check_closed_primary(self, cluster: WatchedCluster, found: Verdict, tick: Tick, now: float) -> None:
        """Make a restarted or demoted primary writable, in a worker thread, if its own host has not."""
        term, config = cluster.view.watched.term, cluster.config
        # An unfinished failover is completed instead, except with k = n: a new primary would lack a semi-sync replica.
        complete = found.turned and term is not None and term.k < term.n
        if term is None or not found.closed or complete or not auto_repair.can_make_writable(term, tick.answers):
            cluster.opening = (0, math.inf)
            return
        refused, due = cluster.opening
        if due == math.inf:
            cluster.opening = (0, self._clock() + auto_repair.HOST_GRACE)
            return
        held = policy.global_holds(config.rules, Situation(pause=self._history.pause_of(config.name)), now)
        # An interrupted failover takes precedence.
        looking = cluster.journals is not None and not cluster.journals.done()
        if looking or due > self._clock() or held or config.rules.dry_run:
            return
        if self._claims.take(config.name, self._claims.operations):
            self._submit(functools.partial(self._reopen, cluster, found.primary, refused))

    def _reopen(self, cluster: WatchedCluster, primary: str, refused: int) -> None:
        asked = MemberOperation(primary, REOPEN, MANAGER, "it is read-only, and no other server was promoted")
        why = self._run_automatic(cluster, asked, self._is_due)
        cluster.opening = (
            refused + 1,
            self._clock() + auto_repair.retry_delay(refused + 1, auto_repair.REOPEN_RETRY_MAX),
        )
        if why and not refused:
            self._log(WARNING, f"{cluster.config.name}: {primary} is not writable yet: {why}")

    def _run_automatic(self, cluster: WatchedCluster, asked: MemberOperation, is_due: IsDue) -> str:
        """Run an automatic member operation if it can start now. Return why it was not done, or an empty string."""
        name = cluster.config.name
        try:
            why = is_due(cluster.config, asked.request)
            if not why:
                self._log(INFO, f"{name}: {asked.operation} of {asked.member}: {asked.reason}")
                watched, verdict_now = cluster.view.watched, cluster.view.verdict
                cause = Cause(
                    verdict=verdict_now.verdict,
                    old_primary=verdict_now.primary,
                    old_primary_uuid=verdict_now.primary_uuid,
                    term=watched.term.term if watched.term else 0,
                )
                self._maintenance(cluster.config).run(asked, cause)
        except HaError as error:
            why = str(error)
        finally:
            self._claims.release(name, self._claims.operations)
        return why
