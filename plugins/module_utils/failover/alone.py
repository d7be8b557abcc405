# SPDX-License-Identifier: BSD-2-Clause
"""Continue in one of two cities, on an operator's decision: a failover with a lower k, or a lower k alone.

Neither city can tell a lost link from the other's loss, so this is never automatic.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import time
from typing import Sequence

from ..errors import HaError
from ..files.journal import BEGIN, END
from ..refusal import is_operator_name
from ..replication import continue_alone
from ..replication.continue_alone import is_in
from ..server.state import Member, TermRow
from ..topology.observe import Members
from .plan import EMERGENCY, TO_REMAINING, Request
from .report import Report
from .target import Target

MODE = "continue_alone"
_WITHIN = 30.0


def continue_in(city: str, request: Request, target: Target, *, check_only: bool) -> Report:
    """Resume writes with the servers of one city.

    :raises HaError: ``unknown_city``, ``decided_by_nobody``, and the errors of a failover or a convergence.
    """
    _check(city, request, target.members)
    term = target.observe(request.deadline).term
    outside = tuple(m.name for m in target.members if not is_in(m, city))
    if term is not None and any(m.server_uuid == term.primary_uuid and is_in(m, city) for m in term.members):
        report = _lower_k(city, request, target, term, check_only)
    else:
        request = dataclasses.replace(request, mode=EMERGENCY, lower_k=TO_REMAINING, never=outside)
        report = target.fail_over(request, check_only=check_only)
    report.notes.append(
        f"{', '.join(outside)} must not be made to take writes. They rejoin once they reach {city} again; then run the"
        " playbook lossless.mysql_ha.site, which restores k"
    )
    return report


def _check(city: str, request: Request, members: Sequence[Member]) -> None:
    cities = sorted({m.city for m in members if m.city})
    inside = [m for m in members if is_in(m, city)]
    if not city.strip() or not inside or len(inside) == len(members):
        raise HaError(
            "unknown_city",
            f"cannot continue in {city!r}: it must have some of the members, but not all",
            evidence={"cities": cities},
            next_step=(
                f"Set city (mysql_ha_continue_in in a playbook) to one of: {', '.join(cities)}."
                if cities and len(inside) < len(members)
                else "This needs members in two cities: check mysql_ha_city. Within one city, run a failover."
            ),
        )
    if not request.decided_by or not is_operator_name(request.decided_by):
        raise HaError(
            "decided_by_nobody",
            f"continuing in {city} alone needs the operator who has made sure that no other city takes writes",
            next_step="Set decided_by (mysql_ha_decided_by in a playbook) to your name.",
        )


def _lower_k(city: str, request: Request, target: Target, term: TermRow, check_only: bool) -> Report:
    journal, decide = target.new_journal(), functools.partial(continue_alone.next_step, city, request.decided_by)
    run = functools.partial(target.converge, decide, target.desired(), request.deadline)
    report = Report(journal.run_id, MODE, started_at=time.time())
    done = run(check_only=True)
    if not check_only:
        journal.acquire(request.lock_wait)
        try:
            report.journal, plan = journal.path, [step["sentence"] for step in done.steps]
            journal.write(BEGIN, request=dataclasses.asdict(request), city=city, term=term.term, plan=plan)
            done = run(check_only=False)
            _close_binlog(target, done.primary)
            journal.write(END, how=MODE, report=done.as_result())
        finally:
            journal.release()
    row = done.after.term or term
    report.changed, report.plan = done.changed, [step["sentence"] for step in done.steps]
    report.old_primary, report.old_primary_uuid, report.zero_loss = done.primary, row.primary_uuid, row.proof
    report.record_primary(done.primary, row)
    return report


def _close_binlog(target: Target, primary: str) -> None:
    """Start a new binlog file. A rewind only truncates the last one, so it can never undo this decision.

    That matters if the other city has promoted a server after all: its proof does not cover the commits from now on.
    """
    with contextlib.closing(Members(target.members, target.login, connect_within=_WITHIN)) as pool:
        pool.session(primary).execute("FLUSH BINARY LOGS", within=_WITHIN)
