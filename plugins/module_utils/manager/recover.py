# SPDX-License-Identifier: BSD-2-Clause
"""Runs a recovery: the before hooks, the failover and the after hooks, all recorded in the history.

The failover is the same as the module's: same procedure, failover journal and lock. A hook is a program with arguments
(no shell) that gets the event in its environment, or a URL that receives it as JSON. The event never contains a secret.
"""

from __future__ import annotations

import dataclasses
import functools
import itertools
import time
from typing import Any, Callable, Mapping, Optional, Protocol, Sequence

from ..detection import derive
from ..errors import HaError
from ..failover.plan import EMERGENCY, PLANNED, Request
from ..failover.report import Refused, Report
from ..failover.run import fail_over, new_run_id
from ..server.session import Session
from ..topology import standby
from ..topology.proof import UNPROVEN
from . import hook_template, hooks
from .config import APPROVE, ClusterConfig, Hook
from .history import HOOK_FAILED, MANAGER, History
from .policy import (
    AUTOMATIC,
    FAILED,
    FAILOVER,
    LOCK_CODES,
    PROMOTED,
    REFUSED,
    RUNNING,
    SUPERSEDED,
    SWITCHOVER,
    WOULD_ACT,
    YIELDED,
)
from .state_disk import QueuedJournal

BEFORE, AFTER = "before", "after"
_LONGEST_PAUSE = 60.0
ROUND_TRIPS_PER_STEP = 12
"""The longest step of a failover, a TLS login and a poll, takes eight."""


class FailOver(Protocol):
    """The signature with which this module calls ``failover.run.fail_over``."""

    def __call__(self, config: ClusterConfig, request: Request, journal: str, run_id: str, silent: str) -> Report: ...


def run_failover(
    config: ClusterConfig,
    request: Request,
    journal: str,
    run_id: str,
    silent: str,
    sessions: Optional[Mapping[str, Session]] = None,
) -> Report:
    """Run the failover procedure."""
    return fail_over(
        # A failover from a dead primary does not wait for the standby city.
        standby.with_roles(config.candidates, silent) if silent else config.candidates,
        config.login,
        config.replication,
        request,
        cluster=config.name,
        journal_directory=journal,
        acknowledgement=config.acknowledgement,
        run_id=run_id,
        silent=silent,
        sessions=sessions,
        open_journal=functools.partial(QueuedJournal, urgent=request.mode == EMERGENCY),
    )


@dataclasses.dataclass(frozen=True)
class Cause:
    """The cause of a recovery: the verdict, and the primary that it concerns.

    ``quiet``: see ``failover.plan.Request``. ``term``: the current term. ``silent``: the primary is unreachable, so the
    failover does not wait for it. ``cut``: it is reachable, but partitioned from its replicas.
    ``unreachable``: the members that failed their last polls. ``round_trip``: the slowest answer to the last poll.
    ``committed``: the last ``gtid_executed`` seen on the primary. ``moves``: the modes in which to replace it although
    it is alive, tried in turn. ``unfit``: the replicas that could not serve clients.
    """

    verdict: str = ""
    reasons: tuple[str, ...] = ()
    old_primary: str = ""
    old_primary_uuid: str = ""
    term: int = 0
    quiet: Mapping[str, int] = dataclasses.field(default_factory=dict)
    silent: bool = False
    cut: bool = False
    unreachable: tuple[str, ...] = ()
    round_trip: float = 0.0
    committed: str = ""
    moves: tuple[str, ...] = ()
    unfit: tuple[str, ...] = ()


def request_for(config: ClusterConfig, cause: Cause) -> Request:
    """Build the request for an automatic failover, which never accepts data loss."""
    return Request(
        EMERGENCY,
        lower_k=config.lower_k,
        stall_timeout=config.stall_timeout,
        deadline=max(config.effect_deadline, ROUND_TRIPS_PER_STEP * cause.round_trip),
        never=config.never,
        quiet=dict(cause.quiet),
        cut=cause.cut,
        unreachable=cause.unreachable,
        stay_in_city=config.other_city == APPROVE,
        committed=cause.committed,
        unfit=cause.unfit,
    )


def _requests_for_stall(config: ClusterConfig, cause: Cause) -> list[Request]:
    """Build the requests that move a live primary, and only to a replica that can do better."""
    electable = config.electable(cause.old_primary) - set(cause.unfit)
    request = dataclasses.replace(
        request_for(config, cause),
        replace_primary=cause.old_primary,
        never=tuple(m.name for m in config.members if m.name not in electable),
        block_budget=config.block_budget,
        switchover_timeout=config.switchover_timeout,
    )
    return [dataclasses.replace(request, mode=mode) for mode in cause.moves]


def entry(config: ClusterConfig, cause: Cause, trigger: str, outcome: str, at: float) -> dict[str, Any]:
    """Build a new history entry; see ``api.recoveries()``. ``old_term`` is the term that the recovery is to end."""
    run_id = new_run_id()
    return {
        "id": run_id,
        "cluster": config.name,
        "at": at,
        "ended_at": at if outcome == WOULD_ACT else None,
        "trigger": trigger,
        "verdict": cause.verdict,
        "reasons": list(cause.reasons),
        "outcome": outcome,
        "old_primary": cause.old_primary,
        "old_primary_uuid": cause.old_primary_uuid,
        "old_term": cause.term,
        "new_primary": None,
        "term": None,
        "zero_loss": None,
        "run_id": run_id,
        "outage_ms": None,
        "phases": [],
        "refusal": [],
        "codes": [],
        "next_step": "",
        "journal": None,
        "hooks": [],
        "acknowledged": None,
    }


def record_dry_run(history: History, config: ClusterConfig, cause: Cause, at: float) -> Mapping[str, Any]:
    """Record the failover that a dry run would have started."""
    recorded = entry(config, cause, AUTOMATIC, WOULD_ACT, at)
    history.begin(recorded)
    return recorded


class Recovery:
    """One recovery of one cluster. It runs in its own thread."""

    def __init__(
        self,
        config: ClusterConfig,
        history: History,
        journal_directory: str,
        *,
        do: FailOver = run_failover,
        wall: Callable[[], float] = time.time,
    ) -> None:
        self._config = config
        self._history = history
        self._journal_directory = journal_directory
        self._do = do
        self._wall = wall
        self._entry: dict[str, Any] = {}

    def automatic(self, cause: Cause, last_good: Optional[float] = None) -> Mapping[str, Any]:
        """Fail over and return the final history entry, which includes any refusal or failure.

        :param last_good: when (epoch) the primary was last seen healthy, for ``outage_ms``.
        """
        requests = _requests_for_stall(self._config, cause) or [request_for(self._config, cause)]
        silent = cause.old_primary if cause.silent else ""
        try:
            self._run(entry(self._config, cause, AUTOMATIC, RUNNING, self._wall()), requests, silent, last_good)
        except HaError:
            return self._entry
        return self._entry

    def switchover(self, to: str, by: str, cause: Cause, long_writers: str = "") -> Mapping[str, Any]:
        """Run a planned switchover.

        :raises HaError: the procedure's refusal or failure, which is also recorded in the history.
        """
        request = Request(
            PLANNED,
            primary=to,
            long_writers=long_writers or Request.long_writers,
            warm_up_timeout=self._config.warm_up_timeout,
            lower_k=self._config.lower_k,
            switchover_timeout=self._config.switchover_timeout,
            block_budget=self._config.block_budget,
            stall_timeout=self._config.stall_timeout,
            deadline=self._config.effect_deadline,
            never=self._config.never,
            replace_primary=cause.old_primary if cause.moves else "",
            unfit=cause.unfit,
        )
        requested = dataclasses.replace(cause, reasons=(f"requested by {by}",))
        self._run(entry(self._config, requested, SWITCHOVER, RUNNING, self._wall()), [request], "", None)
        return self._entry

    def failover(self, to: str, by: str, cause: Cause) -> Mapping[str, Any]:
        """Replace the primary for an operator, whether it is alive or not.

        :raises HaError: as for ``switchover``.
        """
        request = dataclasses.replace(
            request_for(self._config, cause),
            primary=to,
            replace_primary=cause.old_primary,
            stay_in_city=False,
            lease_wait=derive(self._config.timing.silence + self._config.timing.confirm).lease_wait,
        )
        requested = dataclasses.replace(cause, reasons=(f"requested by {by}",))
        self._run(entry(self._config, requested, FAILOVER, RUNNING, self._wall()), [request], "", None)
        return self._entry

    def record_election(
        self, cause: Cause, name: str, uuid: str, planned: bool, outage: Optional[float], *, unproven: bool = False
    ) -> None:
        """Record that an InnoDB Cluster has made this member its primary.

        :param outage: the write outage in seconds, if it is known.
        :param unproven: the group was restarted, and may have lost commits.
        :raises HaError: ``history_unwritable``. The after hooks can run all the same.
        """
        now = self._wall()
        self._entry = {
            **entry(self._config, cause, SWITCHOVER if planned else AUTOMATIC, PROMOTED, now),
            "election": True,
            "ended_at": now,
            "new_primary": name,
            "new_primary_uuid": uuid,
            "zero_loss": UNPROVEN if unproven else None,
            "outage_ms": None if outage is None else round(outage * 1000, 1),
        }
        self._history.begin(self._entry)

    def adopt(self, recorded: Mapping[str, Any]) -> None:
        """Take over an entry that is already in the history, so that its after hooks can run."""
        self._entry = dict(recorded)

    def _run(self, begun: dict[str, Any], requests: Sequence[Request], silent: str, last_good: Optional[float]) -> None:
        self._entry = begun
        try:
            self._history.begin(begun)
        except HaError as error:
            if begun["trigger"] == SWITCHOVER:
                self._entry.update(failure(error, FAILED), ended_at=self._wall())
                raise
            self._history.remember(begun["id"], **begun)
        try:
            self._before()
            report = self._try_in_turn(requests, silent)
        except HaError as error:
            refused = isinstance(error, Refused) or error.code == HOOK_FAILED
            yielded = error.code in LOCK_CODES
            self._end(**failure(error, REFUSED if refused else YIELDED if yielded else FAILED))
            raise
        self._end(**_success(report, last_good))

    def _try_in_turn(self, requests: Sequence[Request], silent: str) -> Report:
        """Run the first request that succeeds. Each has its own journal, and first undoes what the last one left."""
        try:
            return self._do(self._config, requests[0], self._journal_directory, self._entry["run_id"], silent)
        except HaError as error:
            if len(requests) == 1 or error.code in LOCK_CODES:
                raise
            reasons = [*self._entry["reasons"], f"a switchover was not possible: {error.message}"]
        self._entry.update(run_id=new_run_id(), reasons=reasons)
        self._history.remember(self._entry["id"], run_id=self._entry["run_id"], reasons=reasons)
        return self._try_in_turn(requests[1:], silent)

    def _end(self, **values: Any) -> None:
        values["ended_at"] = self._wall()
        self._entry.update(values)
        self._history.remember(self._entry["id"], **values, hooks=self._entry["hooks"])

    def run_after_hooks(self, ends_within: Callable[[float], bool] = lambda _seconds: True) -> None:
        """Run the after hooks, unless another run did the recovery.

        This is a separate step so that nothing waits for the hooks: another failure may need handling. Every hook gets
        its first attempt before any is retried.

        :param ends_within: waits the given seconds and returns whether the manager is shutting down.
        """
        done = self._entry.get("ended_at") is not None and self._entry["outcome"] not in (YIELDED, SUPERSEDED)
        if not done or not self._config.after or self._repeats():
            return
        left = [each for each in self._config.after if self._entry["outcome"] in each.outcomes or not each.outcomes]
        for number in itertools.count(1):
            tried = [(each, self._attempt(AFTER, each, number)) for each in left]
            self._history.note(self._entry["id"], hooks=self._entry["hooks"])
            left = [
                each for each, delivery in tried if delivery.error and not delivery.final and number < each.attempts
            ]
            if not left or ends_within(min(2.0 ** (number - 1), _LONGEST_PAUSE)):
                return

    def _repeats(self) -> bool:
        """Return whether the previous attempt was refused or failed for the same reasons, so the hooks already ran."""
        if self._entry["outcome"] not in (REFUSED, FAILED):
            return False
        same = ("outcome", "codes", "trigger", "old_primary_uuid", "old_term")
        earlier = [e for e in self._history.entries(self._config.name, 2) if e["id"] != self._entry["id"]]
        # The manager acknowledges a refusal when the incident is over.
        if not earlier or (earlier[0].get("acknowledged") or {}).get("by") == MANAGER:
            return False
        return all(earlier[0][key] == self._entry[key] for key in same)

    def _before(self) -> None:
        """Run the before hooks.

        :raises HaError: ``hook_failed``: a hook with ``must_succeed`` failed.
        """
        for hook in self._config.before:
            delivery = self._attempt(BEFORE, hook)
            if delivery.error and hook.must_succeed:
                raise _hook_failed(hook, delivery.error)

    def _attempt(self, when: str, hook: Hook, number: int = 1) -> hooks.DeliveryResult:
        """Deliver a hook once. The history entry keeps the last attempt of each hook."""
        began = time.monotonic()
        delivery = (hooks.deliver_with_timeout if when == BEFORE else hooks.deliver)(
            hook, hook_template.facts(self._entry, when)
        )
        result = {
            "name": hook.name,
            "when": when,
            "ok": not delivery.error,
            "message": delivery.error,
            "duration_ms": round((time.monotonic() - began) * 1000, 1),
            "attempts": number,
        }
        earlier = (hook.name, when, number - 1)
        others = [each for each in self._entry["hooks"] if (each["name"], each["when"], each["attempts"]) != earlier]
        self._entry["hooks"] = [*others, result]
        return delivery


def _hook_failed(hook: Hook, message: str) -> HaError:
    return HaError(
        "hook_failed",
        f"cannot fail over: the hook {hook.name} has must_succeed set and failed: {message}",
        evidence={"hook": hook.name},
        next_step="Fix the hook, or the condition that it checks.",
    )


def _success(report: Report, last_good: Optional[float]) -> dict[str, Any]:
    # Writes continue while a switchover prepares.
    until_blocked = next((phase["start_ms"] / 1000 for phase in report.phases if phase["name"] == "block"), 0.0)
    began = last_good if last_good is not None else report.started_at + until_blocked
    return {
        "outcome": SUPERSEDED if report.ended_elsewhere else PROMOTED,
        # The report of a failover that another run completed does not name the old primary.
        **({} if report.ended_elsewhere else _old_primary_fields(report)),
        "new_primary": report.new_primary,
        "term": report.term,
        "zero_loss": report.zero_loss,
        "outage_ms": round((report.promoted_at - began) * 1000, 1)
        if report.promoted_at and report.promoted_at >= began
        else None,
        "phases": report.phases,
        "journal": report.journal,
        "notes": report.notes,
    }


def _old_primary_fields(report: Report) -> dict[str, Any]:
    return {"old_primary": report.old_primary, "old_primary_uuid": report.old_primary_uuid}


def failure(error: HaError, outcome: str) -> dict[str, Any]:
    """Return the history fields that describe an error. Only a refusal's ``reasons`` have codes; others are text."""
    coded = [reason for reason in error.evidence.get("reasons") or () if isinstance(reason, Mapping)]
    reasons = coded or [{"code": error.code, "message": error.message}]
    return {
        "outcome": outcome,
        "refusal": [str(reason["message"]) for reason in reasons],
        "codes": [str(reason["code"]) for reason in reasons],
        "next_step": error.next_step,
        "phases": error.evidence.get("phases") or [],
        "journal": error.evidence.get("journal"),
    }
