# SPDX-License-Identifier: BSD-2-Clause
"""The plan that makes a restarted primary writable again. Pure.

A primary starts read-only, and crash recovery may have committed unacknowledged transactions. This plan runs only the
stages of convergence (``plan.Planner``) that deal with that: enough semi-sync replicas confirm that none was promoted,
semi-sync is enabled, k replicas receive everything, the membership record is written, and writes are allowed.

Semi-sync replicas reconnect by themselves, and with fewer than k there is nothing to do yet. Only those that an
abandoned promotion has taken from the primary are changed.

A primary that was made read-only while it ran is left unchanged, because that was deliberate. The exception is one that
a switchover had already demoted when its target failed: it is treated like a restarted one.
"""

from __future__ import annotations

import dataclasses
from typing import Iterable, Optional

from ..errors import defect
from ..refusal import Refusal, refuse
from ..server.state import Member, ServerState, TermRow
from ..topology import lineage
from . import refusals, steps
from .plan import Decision, Planner, Settled
from .situation import DesiredState, Situation, find_primary, is_demoted

REOPEN = "reopen"
"""The name of this operation. Those that an operator can request are in ``member.py``."""

FINISH_WITHIN = 60.0
"""Seconds after the record of a restart during which a half-open primary counts as still being reopened."""


def next_step(situation: Situation, desired: DesiredState) -> Decision:
    """Return the next step, as ``plan.next_step`` does. Only the names and addresses in ``desired`` apply."""
    term = situation.term
    if term is None:
        return refuse("no_term", "no member has a membership record", "Run the playbook lossless.mysql_ha.site.")
    desired = dataclasses.replace(desired, k=term.k, acknowledgement=term.acknowledgement)
    primary = find_primary(situation, desired)
    reasons = tuple(refusals.check_primary(situation, desired, primary))
    if reasons:
        return Refusal(reasons)
    own = situation.state(primary.name) if primary else None
    if primary is None or own is None:
        raise defect("the primary is unreachable, but no reason was given")
    if own.writable and not own.fenced:
        return Settled(primary.name)
    if own.fenced or not (restarted_since(own, term) or _half_open(own, term) or is_demoted(own, term)):
        return refuse(
            "closed_by_hand",
            f"{own.name} was made read-only or offline while it was running, by an operator or an interrupted "
            "switchover",
            "If no operator still needs it that way, run the playbook lossless.mysql_ha.site.",
        )
    promoted = _traces_of_a_promotion(situation, own)
    if promoted:
        return refuse(
            "promotion_begun",
            f"{promoted}: another server was at least partly promoted",
            "Wait for the manager to complete the interrupted failover, or run mysql_failover again.",
        )
    return _ReopenPlanner(situation, desired, primary).decide()


def restarted_since(own: ServerState, term: TermRow) -> bool:
    """Return whether the server started after the membership record was written, both by its own clock."""
    return bool(term.written_at) and term.written_at < own.clock - own.uptime


def _half_open(own: ServerState, term: TermRow) -> bool:
    """Return whether a run was killed after it wrote the record of this restart and before it allowed writes."""
    return own.read_only and not own.super_read_only and own.clock - term.written_at < FINISH_WITHIN


def _traces_of_a_promotion(situation: Situation, own: ServerState) -> str:
    """Describe transactions that originated on another member and reached a second one: evidence of a promotion.

    Read replicas are no evidence: they are re-pointed last, and one may be ahead since an earlier failover. Neither is
    what a member kept from an old primary because it missed an earlier failover, which deregistered it.
    """
    read_replicas = {member.server_uuid for member in situation.term.read_replicas} if situation.term else set()
    uuids = {state.server_uuid for state in situation.observation.states.values()}
    uuids |= {member.server_uuid for member in situation.term.members} if situation.term else set()
    registered = {member.server_uuid for member in situation.term.acknowledgers} if situation.term else set()
    promotions = situation.facts_of(own.name).promotions
    for state in situation.observation.states.values():
        lacking = state.received - own.executed
        if state.server_uuid not in registered:
            lacking -= lineage.abandoned(state.received, own.executed, promotions)
        foreign = lacking.of(uuids - {own.server_uuid, state.server_uuid})
        if foreign and state.server_uuid not in read_replicas:
            return f"{state.name} has {foreign}, which {own.name} lacks"
    return ""


class _ReopenPlanner(Planner):
    def decide(self) -> Decision:
        for stage in (
            self._disable_replica_side,
            self._take_back_replicas,
            lambda: self._enable_semi_sync(self._k),
            self._record_after_unacknowledged,
            self._allow_writes,
        ):
            decision = stage()
            if decision is not None:
                return decision
        return Settled(self.primary.name)

    def _disable_replica_side(self) -> Optional[Decision]:
        own = self.primary
        if own.semi_sync.replica_enabled:
            return steps.StopAcknowledging(own.name, own.server_uuid, "it is the primary", restart=False)
        return None

    def _take_back_replicas(self) -> Optional[Decision]:
        """Re-point the replicas that an abandoned promotion has taken, if the primary cannot commit without them.

        Every server that could have been promoted, also by force, must be reachable, so that no promotion is hidden.
        """
        if self.term is None:
            raise defect("no membership record")
        candidates = {member.server_uuid for member in (*self.term.acknowledgers, *self.term.standbys)}
        if len(self._active()) >= self._k or candidates - {s.server_uuid for s in self.others}:
            return None
        intact = [s for s in self.replicas if self._may_acknowledge(s) and not self._needs_clone(s)]
        # Unless the primary was demoted, a replica that is merely stopped may have been stopped by an operator.
        taken = intact if is_demoted(self.primary, self.term) else [s for s in intact if self._wrong_source(s)]
        for state in taken:
            if decision := self._disable_misplaced_semi_sync_on(state):
                return decision
        return self._attach(taken) or self._connect(intact, self._k) or self._acknowledge(intact)

    def _write_record(self, uuids: set[str], k: int, what: str, also: Iterable[ServerState] = ()) -> Decision:
        """Write the record, waiting only for the required number of replicas that have the least to catch up."""
        decision = super()._write_record(uuids, k, what, also)
        if isinstance(decision, steps.WriteTerm):
            needed = max(k, self._wait_count)
            backlog = {s.name: len(self.primary.executed - s.received) for s in self._active(uuids)}
            holders = sorted(backlog, key=lambda name: (backlog[name], name))[:needed]
            return dataclasses.replace(decision, holders=tuple(sorted(holders)))
        return decision

    def _members(self, uuids: set[str]) -> tuple[Member, ...]:
        """Keep the members of the current record: the caller knows addresses, but not zones."""
        if self.term is None:
            raise defect("no membership record")
        return self.term.members
