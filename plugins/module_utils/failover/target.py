# SPDX-License-Identifier: BSD-2-Clause
"""A cluster, for the operations that combine a failover with convergence."""

from __future__ import annotations

import contextlib
import dataclasses
from typing import Any, Sequence

from ..files.journal import Journal, new_run_id
from ..replication import run as convergence
from ..replication.effects import ExecutionOptions
from ..replication.plan import Decide
from ..replication.situation import DesiredState
from ..server.session import Login
from ..server.state import Member, Observation
from ..topology.observe import Members
from .effects import ReplicationLogin
from .plan import Request
from .report import Report
from .run import fail_over


@dataclasses.dataclass(frozen=True)
class Target:
    """The cluster, and how to connect to it."""

    cluster: str
    members: Sequence[Member]
    login: Login
    replication: ReplicationLogin
    journal_directory: str

    def observe(self, within: float) -> Observation:
        with contextlib.closing(Members(self.members, self.login, connect_within=within)) as pool:
            return pool.observe(within=within)

    def new_journal(self) -> Journal:
        return Journal(self.journal_directory, self.cluster, new_run_id())

    def desired(self, **fields: Any) -> DesiredState:
        login = self.replication
        return DesiredState(
            tuple(self.members),
            user_prefix=login.user_prefix,
            ca=login.ca,
            heartbeat_period=login.heartbeat_period,
            **fields,
        )

    def converge(
        self, decide: Decide, desired: DesiredState, connect_timeout: float, *, check_only: bool
    ) -> convergence.Report:
        return convergence.converge(
            self.members,
            self.login,
            desired,
            ExecutionOptions(self.replication.password),
            cluster=self.cluster,
            connect_timeout=connect_timeout,
            check_only=check_only,
            decide=decide,
        )

    def fail_over(self, request: Request, *, check_only: bool) -> Report:
        return fail_over(
            self.members,
            self.login,
            self.replication,
            request,
            cluster=self.cluster,
            journal_directory=self.journal_directory,
            check_only=check_only,
        )
