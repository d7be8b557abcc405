# SPDX-License-Identifier: BSD-2-Clause
"""Monitors InnoDB Clusters, one thread each. It records their elections, and passes on an operator's requests."""

from __future__ import annotations

import contextlib
import dataclasses
import threading
import time
from typing import Any, Callable, Mapping, Optional, Sequence

from ..advice.group import advise
from ..errors import HaError
from ..flow_control.backlog import position
from ..group import health, notices, read, status
from ..group.state import ONLINE, RECOVERING, UNREACHABLE, Snapshot
from ..server import differing_settings, host_report, service_versions
from ..server.applier_errors import describe_failure
from ..server.deadline import Deadline
from ..server.pool import Pool
from ..server.state import FAILED, NoAnswer
from . import elections, failover_time, group_requests, readiness, verdict
from .backups import Backups
from .config import ClusterConfig
from .failover_time import Estimate
from .history import KEEP, History
from .policy import Pause
from .recover import Cause, Recovery
from .status import layout_options

POLL_INTERVAL = 1.0
_VERSIONS_EVERY = 30.0
TIMEOUT = 2.0
_NO_HEARTBEAT = "no heartbeat shows whether commits succeed: the group service is not running on the primary"

Entry = Mapping[str, Any]
SubmitHooks = Callable[[Recovery], None]


def entry(
    config: ClusterConfig,
    snapshot: Snapshot,
    before: Entry,
    now: float,
    estimate: Optional[Estimate] = None,
    warnings: Sequence[str] = (),
) -> dict[str, Any]:
    """Build a cluster's entry of ``api.status()``. Pure.

    :param before: the previous entry, which gives the start times of unchanged states.
    """
    found = status.judge(snapshot)
    primary = found.primary.node if found.primary else None
    sequence = max((beat.sequence for each in snapshot.nodes.values() for beat in each.heartbeats), default=0)
    if found.state == status.SPLIT_BRAIN:
        state, writes = verdict.DEGRADED, readiness.UNSAFE
    elif found.state == UNREACHABLE:
        state, writes = verdict.UNKNOWN, readiness.UNKNOWN
    elif found.state == status.NOT_WRITABLE and primary:
        state = verdict.DISK_FULL if primary.disk_full else verdict.DEGRADED
        writes = (
            readiness.WAITING if health.admits_writes(primary) and not health.commits(primary) else readiness.CLOSED
        )
    elif found.state not in status.SERVING:
        state, writes = verdict.DEAD, readiness.CLOSED
    else:
        writes = _writes(found, sequence, before.get("group", {}).get("heartbeat"))
        state = verdict.DEGRADED if found.reasons or writes != readiness.OPEN else verdict.HEALTHY
    unproven = [_NO_HEARTBEAT] if primary and health.commits(primary) is None else []
    since = before["writes"]["since"] if before and before["writes"]["state"] == writes else now
    # A power failure of all members appears to the manager as UNREACHABLE.
    impacted = writes in (*readiness.UNAVAILABLE, readiness.UNSAFE) or found.state == UNREACHABLE
    return {
        "verdict": state,
        "reasons": [*found.reasons, *unproven, *warnings],
        "since": before["since"] if before.get("verdict") == state else now,
        "action": "none",
        "primary": found.primary.name if found.primary else None,
        "writes": {"state": writes, "since": since, "wake_at": since + config.wake_after if impacted else None},
        "failover": {"possible": found.tolerates > 0, **(estimate or Estimate()).as_status(config.max_failover_lag)},
        "members": {each.name: _member(each, snapshot) for each in found.rows},
        "group": {
            "status": found.state,
            "tolerates": found.tolerates,
            "heartbeat": sequence,
            "shell": status.as_shell(found),
        },
        "advice": advise(snapshot).as_result(),
        "heartbeat_age_s": health.heartbeat_age(primary) if primary else None,
        "layout": layout_options(config),
        "updated_at": now,
    }


def next_estimate(before: Estimate, snapshot: Snapshot, limit: float, now: float) -> Estimate:
    """Update the expected failover time with a poll. Pure."""
    found, replicas = status.judge(snapshot), {}
    primary = found.primary.node.server if found.primary and found.primary.node else None
    for row in found.rows:
        if primary and row.node and row.state == ONLINE and row.name != primary.name:
            at = position(primary.asked_at, primary.executed, primary.purged, row.node.server.executed)
            replicas[row.name] = failover_time.Replica(at, row.lag, candidate=True)
    return failover_time.update(before, replicas, failover_time.GROUP_SECONDS, limit, now)


def _writes(found: status.Status, sequence: int, previous: Optional[int]) -> str:
    """Return the write state of a group with quorum. The secondaries show whether an unreachable primary commits."""
    if any(each.node and health.commits(each.node) for each in found.rows):
        return readiness.OPEN
    if (found.primary and found.primary.node) or not previous:
        return readiness.UNKNOWN
    return readiness.OPEN if sequence > previous else readiness.CLOSED


def _member(row: status.Row, snapshot: Snapshot) -> dict[str, Any]:
    given = next((each for each in snapshot.members if each.name == row.name), None)
    silent = snapshot.silent.get(row.name)
    errors = row.node.errors if row.node and row.state != ONLINE else ()
    return {
        "address": row.address,
        "zone": given.zone if given else "",
        "city": given.city if given else "",
        "role": "primary" if row.role == "PRIMARY" else "replica",
        "answer": "ok" if row.node else silent.kind if silent else "not_asked",
        "writable": row.mode == "R/W" if row.node else None,
        "receiver": {ONLINE: "ON", RECOVERING: "CONNECTING"}.get(row.state, "OFF"),
        "group_state": row.state,
        "failed_transaction": next(filter(None, map(describe_failure, errors)), ""),
        "lag_s": row.lag if row.node and row.state == ONLINE else None,
        "disk_full": bool(row.node.disk_full) if row.node and row.node.report else None,
        **host_report.as_status(row.node.report.host if row.node and row.node.report else None),
    }


def explained(name: str, known: Entry) -> dict[str, Any]:
    """Build the result of ``api.explain()``. Pure."""
    elects = known["group"].get("tolerates")
    would = (
        "the group would elect a new primary automatically"
        if elects
        else "the group would lose quorum and could not elect a new primary"
    )
    expected = known["failover"]["expected_s"] if elects else None
    rest: dict[str, Any] = {"expected_s": expected, "plan": [], "obstacles": [], "durability": []}
    rest["advice"] = known.get("advice")
    return {"cluster": name, "verdict": known["verdict"], "reasons": known["reasons"], "would": would, **rest}


class _Monitor:
    def __init__(
        self, config: ClusterConfig, history: History, submit_hooks: SubmitHooks, log: Callable[[str], None]
    ) -> None:
        self.config = config
        self._history, self._submit_hooks = history, submit_hooks
        # An election while no manager was running is recorded late rather than never.
        last = history.last(config.name) or {}
        self._primary = elections.Primary()
        if last.get("election"):
            self._primary = elections.Primary(last["new_primary"], last["new_primary_uuid"])
        self._restarts: set[str] = set()
        self._posted: Mapping[str, str] = {}
        self._requested: tuple[str, ...] = ()
        self.entry: Entry = {}
        self.end = threading.Event()
        self._log = log
        threading.Thread(target=self._run, name=f"group-{config.name}", daemon=True).start()

    def _run(self) -> None:
        config, last, estimate = self.config, "", Estimate()
        backups = Backups(lambda name, why: self._log(f"{name}: backups: {why}"))
        versions, versions_due = list[str](), Deadline(_VERSIONS_EVERY)
        pool = read.pool(config.members, config.login, connect_within=TIMEOUT)
        with contextlib.closing(backups), contextlib.closing(pool):
            while not self.end.is_set():
                try:
                    snapshot = read.snapshot(pool, config.name, within=TIMEOUT)
                except HaError as error:
                    silent = {each.name: NoAnswer(each.name, FAILED, error.message) for each in config.members}
                    snapshot = Snapshot(config.name, config.members, {}, silent)
                if self.end.is_set():
                    return
                self._record_election(snapshot)
                self._record_unproven_restarts(snapshot)
                pause = self._history.pause_of(config.name)
                self._post_notices(pool, snapshot, pause)
                if versions_due.over and not snapshot.silent:
                    versions = service_versions.warnings(pool, snapshot.nodes, within=TIMEOUT)
                    versions += differing_settings.warnings(pool, snapshot.nodes, within=TIMEOUT)
                    versions_due.restart()
                backups.tick(config)
                known = backups.of(config.name)
                estimate = next_estimate(estimate, snapshot, config.max_failover_lag, time.time())
                self.entry = {
                    **entry(config, snapshot, self.entry, time.time(), estimate, versions),
                    "paused": dataclasses.asdict(pause) if pause else None,
                    "last_recovery": self._history.last(config.name),
                    "backups": known.as_json() if known is not None else None,
                }
                state = f"{config.name}: {self.entry['group']['status']}, primary {self.entry['primary'] or 'none'}"
                if state != last:
                    self._log(last := state)
                self.end.wait(POLL_INTERVAL)

    def _post_notices(self, pool: Pool, snapshot: Snapshot, pause: Optional[Pause]) -> None:
        last = self._history.last(self.config.name) or {}
        standing = group_requests.standing_notices(self.config.rules, pause, last, time.time())
        for notice, text in {**self._posted, **standing}.items():
            seconds = group_requests.NOTICE_SECONDS if notice in standing else 0.0
            notices.post(pool, list(snapshot.nodes), notice, text, seconds, within=TIMEOUT)
        self._posted = standing

    def failover(self, to: str, by: str) -> Entry:
        """Have the primary step down, and return the history entry of the election."""
        name, primary = self.config.name, self.entry.get("primary") or self._primary.name
        known = (self._history.last(name) or {}).get("id")

        def election() -> Entry:
            last = self._history.last(name)
            return last if last and last["id"] != known else {}

        with group_requests.step_down_requested(self.config, primary, to, within=TIMEOUT):
            self._log(f"{name}: failover, requested by {by}")
            self._requested = (f"requested by {by}",)
            found = Deadline(group_requests.NOTICE_SECONDS).wait_until(election, POLL_INTERVAL / 5)
            self._requested = ()
        if not found:
            raise group_requests.not_replaced(primary)
        return found

    def _record_election(self, snapshot: Snapshot) -> None:
        self._primary, election = elections.follow(self._primary, status.judge(snapshot), snapshot)
        if election is None:
            return
        old = election.old
        cause = Cause(old.verdict or verdict.HEALTHY, old.reasons, old.name, old.uuid)
        if not election.planned and not old.verdict:
            cause = Cause(verdict.UNKNOWN, (), old.name, old.uuid)
        cause = dataclasses.replace(cause, reasons=(*self._requested, *cause.reasons))
        self._record(cause, planned=election.planned, outage=election.outage)

    def _record_unproven_restarts(self, snapshot: Snapshot) -> None:
        """Record each unproven restart of the group in the history, once.

        It is recorded after the election that it has caused, because the status shows only the newest entry.
        """
        primary = snapshot.nodes.get(self._primary.name)
        if primary is None or not health.commits(primary):
            return
        reported = {each.report.unproven_restart for each in snapshot.nodes.values() if each.report}
        for restart in sorted(reported - self._restarts - {""}):
            self._restarts.add(restart)
            if not any(restart in each["reasons"] for each in self._history.entries(self.config.name, KEEP)):
                self._record(Cause(verdict.DEAD, (restart,), primary.name, primary.uuid), unproven=True)

    def _record(
        self, cause: Cause, *, planned: bool = False, outage: Optional[float] = None, unproven: bool = False
    ) -> None:
        recovery = Recovery(self.config, self._history, "")
        try:
            recovery.record_election(cause, self._primary.name, self._primary.uuid, planned, outage, unproven=unproven)
        except HaError as error:
            self._log(f"{self.config.name}: {error}")
        self._submit_hooks(recovery)


class Groups:
    """The monitored InnoDB Clusters. One thread reconfigures them, atomically; any thread may read the status."""

    def __init__(self, history: History, submit_hooks: SubmitHooks, log: Callable[[str], None]) -> None:
        self._history, self._submit_hooks, self._log = history, submit_hooks, log
        self._watches: dict[str, _Monitor] = {}

    def configure(self, configs: Sequence[ClusterConfig]) -> None:
        unchanged = {name: each for name, each in self._watches.items() if each.config in configs}
        for name in self._watches.keys() - unchanged.keys():
            self._watches[name].end.set()
        self._watches = {
            each.name: unchanged.get(each.name) or _Monitor(each, self._history, self._submit_hooks, self._log)
            for each in configs
        }

    def failover(self, cluster: str, to: str, by: str) -> Entry:
        return self._watches[cluster].failover(to, by)

    def status(self) -> dict[str, Entry]:
        not_yet = {"verdict": verdict.UNKNOWN, "reasons": ["not polled yet"], "members": {}, "group": {}}
        return {name: each.entry or not_yet for name, each in self._watches.items()}
