# SPDX-License-Identifier: BSD-2-Clause
"""A primary that was restarted takes writes again. Pure.

It starts read-only, and crash recovery may have committed what nobody acknowledged. What a convergence does about that
alone is done here, and nothing besides: enough acknowledgers say that none of them was promoted; it is armed; k of them
hold everything; the row is written; it takes writes. The stages are those of a convergence (``plan.Look``).

Nobody else is touched: acknowledgers come back by themselves, and with fewer than k there is nothing to do yet. A
primary that was closed while it ran is left alone, for somebody has closed it.
"""

from __future__ import annotations

import dataclasses
from typing import Iterable, Optional

from ..errors import defect
from ..refusal import Reason, Refusal
from ..server.state import Member, ServerState, TermRow
from . import refusals, steps
from .plan import Decision, Look, Settled
from .situation import Situation, Wish, find_primary

REOPEN = "reopen"
"""The operation, beside those of ``member.py`` that a person asks for."""

FINISH_WITHIN = 60.0
"""Seconds after the row of a restart for which a primary that is half open counts as one that is being opened."""


def next_step(situation: Situation, wish: Wish) -> Decision:
    """As ``plan.next_step``. Of ``wish`` count the members' names and addresses; all else is as registered."""
    term = situation.term
    if term is None:
        return _refuse(
            "no_term", "no member holds a term row: nobody is registered", "Run the playbook lossless.mysql_ha.site."
        )
    wish = dataclasses.replace(wish, k=term.k, acknowledgement=term.acknowledgement)
    primary = find_primary(situation, wish)
    reasons = tuple(refusals.of_primary(situation, wish, primary))
    if reasons:
        return Refusal(reasons)
    own = situation.state(primary.name) if primary else None
    if primary is None or own is None:
        raise defect("a primary without an answer and without a reason")
    if own.writable and not own.fenced:
        return Settled(primary.name)
    if own.fenced or not (restarted_since(own, term) or _half_open(own, term)):
        return _refuse(
            "closed_by_hand",
            f"{own.name} was closed while it ran, not by a restart",
            "Whoever closed it opens it again; or run the playbook lossless.mysql_ha.site.",
        )
    promoted = _traces_of_a_promotion(situation, own)
    if promoted:
        return _refuse(
            "promotion_begun",
            f"{promoted}: another server took writes, in part at least",
            "A manager brings the failover that was begun to its end; or run mysql_failover again.",
        )
    return _ReopenLook(situation, wish, primary).decide()


def _refuse(code: str, message: str, next_step: str) -> Refusal:
    return Refusal((Reason(code, message, {}, next_step),))


def restarted_since(own: ServerState, term: TermRow) -> bool:
    """Whether the server was started after the row in force was written; both by its own clock."""
    return bool(term.written_at) and term.written_at < own.clock - own.uptime


def _half_open(own: ServerState, term: TermRow) -> bool:
    """The row of this start is there, and the last step is not done: whoever did it was killed."""
    return own.read_only and not own.super_read_only and own.clock - term.written_at < FINISH_WITHIN


def _traces_of_a_promotion(situation: Situation, own: ServerState) -> str:
    """Transactions that began on one of the others and have reached a second one: it was followed.

    Read replicas prove nothing here: they follow a new primary last, and one may be ahead since an earlier failover.
    """
    read_replicas = {member.server_uuid for member in situation.term.read_replicas} if situation.term else set()
    uuids = {state.server_uuid for state in situation.observation.states.values()}
    uuids |= {member.server_uuid for member in situation.term.members} if situation.term else set()
    for state in situation.observation.states.values():
        foreign = (state.received - own.executed).of(uuids - {own.server_uuid, state.server_uuid})
        if foreign and state.server_uuid not in read_replicas:
            return f"{state.name} holds {foreign}, which {own.name} lacks"
    return ""


class _ReopenLook(Look):
    def decide(self) -> Decision:
        for stage in (self._own_side, lambda: self._arm(self._k), self._prove, self._open):
            decision = stage()
            if decision is not None:
                return decision
        return Settled(self.primary.name)

    def _own_side(self) -> Optional[Decision]:
        own = self.primary
        if own.semi_sync.replica_enabled:
            return steps.StopAcknowledging(own.name, own.server_uuid, "it is the primary", restart=False)
        return None

    def _row(self, uuids: set[str], k: int, what: str, also: Iterable[ServerState] = ()) -> Decision:
        """Nobody waits for an acknowledger that has more to catch up with than k others."""
        decision = super()._row(uuids, k, what, also)
        if isinstance(decision, steps.WriteTerm):
            needed = max(k, self.primary.semi_sync.wait_count)
            late = {s.name: len(self.primary.executed - s.received) for s in self._active(uuids)}
            holders = sorted(late, key=lambda name: (late[name], name))[:needed]
            return dataclasses.replace(decision, holders=tuple(sorted(holders)))
        return decision

    def _members(self, uuids: set[str]) -> tuple[Member, ...]:
        """The row as it is: who is asked knows addresses, and nothing of zones."""
        if self.term is None:
            raise defect("no term row")
        return self.term.members
