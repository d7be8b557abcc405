# SPDX-License-Identifier: BSD-2-Clause
"""Run a forced promotion, which ``replication/forced.py`` plans, and report where the surviving history ends."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import time
from typing import Any

from ..coerce import utc
from ..errors import HaError
from ..files.journal import BEGIN, END, FORCED
from ..gtid import GtidSet
from ..refusal import is_operator_name
from ..replication import forced
from ..replication.run import Report as Convergence
from ..server import event_states
from ..server.deadline import Deadline
from ..topology import diagnose, durability, standby
from ..topology.observe import Members
from .plan import LONGEST_NET_TIMEOUT, Request
from .report import Report
from .target import Target

STANDBY, LAST_SERVER = "promote_standby", "last_server"
_WITHIN = 15.0
_LOGIN_WITHIN = 2.0


def promote(
    city: str, request: Request, target: Target, *, k: int, prepare_only: bool = False, check_only: bool
) -> Report:
    """Promote a server of the standby city, or the last server, without a proof.

    :param k: the acknowledgements to wait for, as far as there are replicas.
    :raises HaError: ``decided_by_nobody``, ``unknown_primary``, and the errors of the plan and of ``servers_in``.
    """
    journal, started_at = target.new_journal(), time.time()
    order = dataclasses.replace(_order(city, request, target), prepare_only=prepare_only)
    order = dataclasses.replace(order, known_term=(journal.of_previous_run(FORCED) or {}).get("term", 0))
    done = _converge(order, target, k, max(request.deadline, _LOGIN_WITHIN), check_only)
    report = Report(journal.run_id, request.mode, started_at, done.changed, accepted_by=order.operator)
    report.plan, report.new_primary = [step["sentence"] for step in done.steps], done.primary
    name, report.old_primary_uuid = diagnose.primary_of_record(done.before.observation)
    report.old_primary, report.last_transaction = name or "", _last_transaction(done)
    row = done.after.term
    if row is None or prepare_only:
        return report
    report.record_primary(done.primary, row)
    report.notes += [*durability.availability_risks(row), *_left_behind(done)]
    if not check_only:
        report.promoted_at, report.journal = time.time(), journal.path
        with contextlib.closing(Members(target.members, target.login, connect_within=_WITHIN)) as pool:
            report.events, failures = event_states.after_promotion(pool.session(done.primary), within=_WITHIN)
        report.notes += failures
        # The servers show a repeated run what is left to do, so the journal only records the result.
        journal.acquire(_WITHIN)
        try:
            journal.write(BEGIN, request=dataclasses.asdict(request), city=city, plan=report.plan)
            journal.write(FORCED, term=row.term, primary_uuid=row.primary_uuid)
            journal.write(END, how=request.mode, report=report.as_result())
        finally:
            journal.release()
    return report


def _order(city: str, request: Request, target: Target) -> forced.Order:
    if not request.decided_by or not is_operator_name(request.decided_by):
        raise HaError(
            "decided_by_nobody",
            "a forced promotion may lose acknowledged transactions, so it needs the name of the operator who decides",
            next_step="Set decided_by (mysql_ha_decided_by in a playbook) to your name.",
        )
    if request.mode == STANDBY:
        servers = standby.servers_in(city, target.members)
        return forced.Order(request.decided_by, tuple(m.name for m in servers), servers[0].city)
    names = [m.name for m in target.members]
    if request.primary not in names:
        raise HaError(
            "unknown_primary",
            f"{request.primary!r} is not a member of this cluster",
            evidence={"members": names},
            next_step=f"Name the last server in primary (mysql_ha_survivor in a playbook): one of {', '.join(names)}.",
        )
    return forced.Order(request.decided_by, (request.primary,))


def _converge(order: forced.Order, target: Target, k: int, timeout: float, check_only: bool) -> Convergence:
    decide, patience = functools.partial(forced.next_step, order), Deadline(LONGEST_NET_TIMEOUT)
    run = functools.partial(target.converge, decide, target.desired(k=k), timeout, check_only=check_only)
    for _poll in patience.polls(0.2):
        try:
            return run()
        except HaError as error:
            if error.code != "primary_alive_elsewhere":
                raise
    return run()


def _last_transaction(done: Convergence) -> dict[str, Any]:
    """Describe the end of the history that the new primary inherits; empty if it was the primary already."""
    before = done.before.observation
    if before.term is None or before.term.primary_uuid == before.states[done.primary].server_uuid:
        return {}
    taken = _inherited(done)
    holders = [s for s in before.states.values() if s.received <= taken]
    # After a restart, MySQL no longer knows the last transaction that it received. The last heartbeat is close.
    moments = [(s.receiver.last_queued_committed_at, s.source_uuid) for s in holders if s.receiver]
    moments += [(beat.written_at, beat.server_uuid) for s in holders for beat in s.heartbeats]
    at, source = max(moments, default=(0.0, ""))
    # A reachable source was only a donor.
    origin = source if source and not before.by_uuid(source) else before.term.primary_uuid
    number = max((last for (uuid, tag), (_first, last) in taken if (uuid, tag) == (origin, "")), default=0)
    return {"gtid": f"{origin}:{number}", "committed_at": utc(at), "gtids": str(taken)}


def _inherited(done: Convergence) -> GtidSet:
    before, after = (each.observation.states[done.primary] for each in (done.before, done.after))
    return before.received | (after.received - after.received.of([after.server_uuid]))


def _left_behind(done: Convergence) -> list[str]:
    seen, taken = done.before.observation, _inherited(done)
    more = {name: s.received - taken for name, s in seen.states.items() if not seen.states[done.primary].writable}
    notes = [
        f"{name} has {gtids}, which cannot be fetched. Rejoin it to get their rows"
        for name, gtids in more.items()
        if gtids
    ]
    if seen.silent:
        notes.append(
            f"{', '.join(seen.silent)} may have later transactions, and may take writes while they are cut off. Keep"
            " applications away from them until they have rejoined (docs/standby.md)"
        )
    return notes
