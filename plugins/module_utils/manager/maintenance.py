# SPDX-License-Identifier: BSD-2-Clause
"""Operations on one member, run by the plans of ``replication/member.py`` and recorded in the history.

Operators request them. The manager starts some automatically (``auto_repair.py``): it registers an old primary that has
rejoined, restarts a failed receiver, and makes a restarted primary writable.
"""

from __future__ import annotations

import dataclasses
import time
from typing import Any, Callable, Mapping

from ..errors import HaError
from ..replication.effects import ExecutionOptions
from ..replication.maintain import describe_fault_tolerance, maintain
from ..replication.member import Request
from ..replication.run import Report
from ..replication.situation import DesiredState
from ..replication.steps import WaitVerified
from ..server.state import AUTOMATIC_REBUILD
from ..topology import witnesses
from .config import ClusterConfig
from .history import MANAGER, History
from .policy import DONE, FAILED, MAINTENANCE, REFUSED, RUNNING
from .recover import Cause, entry, failure

STATEMENT_SECONDS = 5.0
CONNECT_SECONDS = 10.0
RECEIVE_SECONDS = 30.0
"""Timeouts. They are short because the failover of a partitioned primary waits for a running operation. A replica that
has not caught up by then keeps replicating; repeating the operation brings it back.
"""

Maintain = Callable[[ClusterConfig, Request], Report]


def run_operation(config: ClusterConfig, request: Request, *, check_only: bool = False) -> Report:
    """Run a member operation, or with ``check_only`` only plan it."""
    login = config.replication
    return maintain(
        config.members,
        config.login,
        request,
        DesiredState(
            config.members,
            user_prefix=login.user_prefix,
            ca=login.ca,
            connect_retry=login.connect_retry,
            heartbeat_period=login.heartbeat_period,
        ),
        ExecutionOptions(
            login.password,
            statement=STATEMENT_SECONDS,
            connect=CONNECT_SECONDS,
            stall=config.stall_timeout,
            receive_within=RECEIVE_SECONDS,
        ),
        cluster=config.name,
        connect_timeout=config.effect_deadline,
        check_only=check_only,
    )


def is_due(config: ClusterConfig, request: Request) -> str:
    """Return why an automatic operation must not start now, or an empty string if it can.

    :raises HaError: the refusal, with all its reasons.
    """
    report = run_operation(config, request, check_only=True)
    if any(step["step"] == WaitVerified.__name__ for step in report.steps):
        return "its consistency check against the primary after the rewind is still running"
    if report.changed:
        return ""
    state = report.before.state(request.member)
    problem = state and (state.full_sidecar or witnesses.sidecar_problem(state))
    return problem or "nothing is left to do"


IsDue = Callable[[ClusterConfig, Request], str]


@dataclasses.dataclass(frozen=True)
class MemberOperation:
    """A requested operation (see ``replication.member.OPERATIONS``). The field names are keys in the history."""

    member: str
    operation: str
    by: str
    reason: str = ""

    @property
    def request(self) -> Request:
        """Return the replication request. Its reason names the requester and goes into the membership record."""
        return Request(self.operation, self.member, f"{self.reason or 'maintenance'} ({self.by})")


class AutomaticRebuild(MemberOperation):
    """Takes a damaged member out of service. The reason in the history names the damage."""

    @property
    def request(self) -> Request:
        """Return the request with the fixed reason for which the member's host rebuilds it."""
        return Request(self.operation, self.member, AUTOMATIC_REBUILD)


class Maintenance:
    """Operations on the members of one cluster."""

    def __init__(
        self,
        config: ClusterConfig,
        history: History,
        *,
        do: Maintain = run_operation,
        wall: Callable[[], float] = time.time,
    ) -> None:
        self._config = config
        self._history = history
        self._do = do
        self._wall = wall

    def run(self, asked: MemberOperation, cause: Cause) -> Mapping[str, Any]:
        """Run the operation and record its result in the history.

        :param cause: the cluster's current state.
        :raises HaError: the refusal or failure, which is also recorded; ``history_unwritable``: it was not started.
        """
        begun = {
            **entry(self._config, cause, MAINTENANCE, RUNNING, self._wall()),
            **dataclasses.asdict(asked),
            "changed": None,
            "plan": [],
            "survives": [],
            "notes": [],
        }
        try:
            self._history.begin(begun)
        except HaError:
            if asked.by != MANAGER:
                raise
            self._history.remember(begun["id"], **begun)
        try:
            report = self._do(self._config, asked.request)
        except HaError as error:
            # A refusal after some steps have run counts as a failure: the operation is partly done.
            refused = "reasons" in error.evidence and not error.evidence.get("steps")
            self._end(begun, failure(error, REFUSED if refused else FAILED))
            raise
        tolerance = describe_fault_tolerance(report)
        done = {
            "outcome": DONE,
            "changed": report.changed,
            "term": report.after.term.term if report.after.term else None,
            "plan": [step["sentence"] for step in report.steps],
            "survives": tolerance,
            "notes": [warning for warning in report.warnings if warning not in tolerance],
        }
        return self._end(begun, done)

    def _end(self, begun: Mapping[str, Any], values: Mapping[str, Any]) -> Mapping[str, Any]:
        ended = {**values, "ended_at": self._wall()}
        self._history.remember(begun["id"], **ended)
        return {**begun, **ended}
