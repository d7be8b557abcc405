# SPDX-License-Identifier: BSD-2-Clause
"""The entry point for an operation on one member, called by the module ``mysql_member`` and the manager."""

from __future__ import annotations

import functools
from typing import Any, Sequence

from ..server.session import Login
from ..server.state import Member
from ..topology import durability
from ..topology.diagnose import diagnose
from . import member, reopen
from .effects import ExecutionOptions
from .member import Request
from .run import Report, converge
from .situation import DesiredState


def maintain(
    members: Sequence[Member],
    login: Login,
    request: Request,
    desired: DesiredState,
    options: ExecutionOptions,
    *,
    cluster: str,
    connect_timeout: float = 2.0,
    check_only: bool = False,
) -> Report:
    """Run the operation under the cluster lock, polling the servers again before each step.

    :param request: an operation on a member, or ``reopen.REOPEN``.
    :param desired: supplies the replication login; see ``member.next_step``.
    :raises HaError: as ``run.converge``.
    """
    return converge(
        members,
        login,
        desired,
        options,
        cluster=cluster,
        connect_timeout=connect_timeout,
        check_only=check_only,
        decide=reopen.next_step if request.operation == reopen.REOPEN else functools.partial(member.next_step, request),
    )


def describe_fault_tolerance(report: Report) -> list[str]:
    """Describe which failures the cluster survives after the operation, and which it no longer tolerates."""
    term, statement = report.after.term, report.durability
    doubted = diagnose(report.after.observation).lossless_doubted
    found = durability.format_durability(statement, doubted=doubted) if statement else []
    return found + (list(durability.availability_risks(term)) if term else [])


def as_result(report: Report) -> dict[str, Any]:
    """Build the return values of ``mysql_member``."""
    term = report.after.term
    out = {m.name: m.out for m in term.members if m.server_uuid in term.out_of_service} if term else {}
    return {**report.as_result(), "out_of_service": out, "survives": describe_fault_tolerance(report)}
