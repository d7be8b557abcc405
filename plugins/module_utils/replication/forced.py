# SPDX-License-Identifier: BSD-2-Clause
"""The plan of a forced promotion: of the standby city, or of the last server. Pure.

Too few semi-sync replicas are left for a proof, so an operator decides. The survivor first takes what any reachable
member has. It then begins an unproven term with k=0, as ``last_server.py`` does, and the stages of convergence
register its replicas and raise k. ``docs/safety.md`` has the argument.
"""

from __future__ import annotations

import dataclasses
from typing import Iterable, Iterator, Optional

from ..refusal import Reason, Refusal, make_reason, refuse
from ..server.applier_errors import advise_on_applier
from ..server.settings import promotion_blockers
from ..server.state import OFF, ON, PENDING, Member, ServerState, TermRow, database_servers
from ..topology import diagnose, durability
from ..topology.lineage import FORCED_STEP
from ..topology.proof import UNPROVEN
from . import refusals, steps, witness_plan
from .plan import Decision, Planner, Settled
from .situation import DesiredState, Primary, Situation, account_of, apply_out_of_service, apply_standby

_REASON = "forced by "


@dataclasses.dataclass(frozen=True)
class Order:
    """An operator's decision to promote one of ``candidates``: the servers of ``city``, or else the last server.

    ``known_term``: that of an earlier forced promotion, which the reachable members may have missed.
    ``prepare_only``: stop before the promotion, so that transactions from an archive can be applied.
    """

    operator: str
    candidates: tuple[str, ...]
    city: str = ""
    known_term: int = 0
    prepare_only: bool = False

    @property
    def reason(self) -> str:
        what = f"promotion of {self.city}" if self.city else f"{self.candidates[0]} is the last server"
        return f"{_REASON}{self.operator}: {what}"[:255]


def next_step(order: Order, situation: Situation, desired: DesiredState) -> Decision:
    """Return the next step, as ``plan.next_step`` does."""
    seen, term = situation.observation, situation.term
    if reasons := diagnose.group_replication_refusals(seen):
        return Refusal(reasons)
    candidates = [s for name, s in seen.states.items() if name in order.candidates and s.own_entry]
    if term is None or not (candidates := [s for s in candidates if term.entry(s.server_uuid)]):
        why = (seen.silent[n].message if n in seen.silent else f"{n} is not registered" for n in order.candidates)
        hint = f"Name a city or server that has survived, or restore a backup. {seen.next_step}"
        return refuse("no_candidate", f"no server can be promoted: {'; '.join(why)}", hint.strip())
    desired = dataclasses.replace(desired, acknowledgement=term.acknowledgement)
    desired = witness_plan.with_recorded_witnesses(desired, situation)
    survivor = max(candidates, key=lambda state: rank(state, situation, term))
    desired = apply_out_of_service(apply_standby(desired, survivor.name), situation)
    return _ForcedPlanner(order, term, situation, desired, survivor).decide()


def rank(state: ServerState, situation: Situation, term: TermRow) -> tuple[int, ...]:
    """The higher the better. No step of the plan changes which server ranks first."""
    member = situation.observation.member(state.name)
    fit = member.promotable and not state.fitness.objection and state.server_uuid not in term.out_of_service
    is_primary = state.server_uuid == term.primary_uuid
    return is_primary, _applies_everything(state), fit, len(state.received), member.priority


def _applies_everything(state: ServerState) -> bool:
    return not (state.applier and state.applier.error_number) and not promotion_blockers(state.settings)


def _receives(state: ServerState) -> bool:
    return any(each and each.receiver and each.receiver.state != OFF for each in (state, state.recorded_sidecar))


class _ForcedPlanner(Planner):
    """The planner of a forced promotion. ``primary`` is the survivor, even before its term has begun."""

    def __init__(
        self, order: Order, row: TermRow, situation: Situation, desired: DesiredState, survivor: ServerState
    ) -> None:
        super().__init__(situation, desired, Primary(survivor.name, survivor.server_uuid, "it has survived"))
        self.order, self.row = order, row
        self.is_primary = survivor.server_uuid == row.primary_uuid

    def decide(self) -> Decision:
        if self._has_taken_over():
            return (None if self.order.prepare_only else self._finish()) or Settled(self.primary.name)
        if reason := next(self._objections(), None):
            return Refusal((reason,))
        if decision := self._stop_receivers() or self._close() or self._collect_transactions():
            return decision
        if self.order.prepare_only:
            return Settled(self.primary.name)
        return self._lock_out_absent() or steps.TakeOver(self.primary.name, self.primary.server_uuid, self._record())

    def _has_taken_over(self) -> bool:
        forced = not self.row.k or self.row.reason.startswith(_REASON)
        serves_city = bool(self.order.city) and self.row.proof == UNPROVEN and self.primary.writable
        blocked = len(self._active()) < self._wait_count or (self.primary.writable and self.primary.fenced)
        return self.is_primary and (forced or serves_city) and not blocked

    def _objections(self) -> Iterator[Reason]:
        seen, row, own = self.situation.observation, self.row, self.primary
        name = diagnose.primary_of_record(seen)[0] or ""
        if self.order.city and row.k and row.entry(own.server_uuid) not in row.standbys:
            hint = "Nothing was changed. Name the other city, or run the playbook lossless.mysql_ha.failover."
            message = f"{self.order.city} is not the standby city: the primary is {name}"
            yield make_reason("not_the_standby_city", message, hint, primary=name)
        if self.is_primary and row.k and len(self._active()) >= row.k and self._has_quorum():
            hint = "Nothing was changed. If it is read-only, run the playbook lossless.mysql_ha.site."
            yield make_reason("primary_alive", f"{name} is the primary, and has enough semi-sync replicas", hint)
        answers = seen.by_uuid(row.primary_uuid) or (name in seen.silent and seen.silent[name].alive)
        live = [name] if answers and not self.is_primary else [s.name for s in self.others if s.writable]
        if live:
            hint = (
                "Nothing was changed. Use the playbook lossless.mysql_ha.switchover or move_city. If it is alone, name"
                " it in lossless.mysql_ha.last_server. To give it up, stop its mysqld first."
            )
            yield make_reason("primary_alive", f"the primary {live[0]} is reachable", hint, primary=live[0])
        if connected := [s.name for s in seen.states.values() if self._has_unseen_source(s)]:
            message = f"the primary is unreachable from this host, but {', '.join(connected)} still replicate from it"
            hint = "Nothing was changed. Check the network of this host."
            yield make_reason("primary_alive_elsewhere", message, hint, heard_by=connected)
        left = [s for s in seen.states.values() if s.server_uuid in self.registered]
        enough = row.k and row.n and len(left) >= max(durability.locks_required(row.n, row.k), row.k + 1)
        if enough and database_servers(left) and not self.is_primary and self.order.known_term <= row.term:
            message = f"{', '.join(s.name for s in left)} are enough for a failover without loss"
            yield make_reason("failover_possible", message, "Run the playbook lossless.mysql_ha.failover.")
        if own.applier and own.applier.error_number:
            hint = advise_on_applier(own.name, own.applier.error_number)
            message = f"{own.name} cannot apply its relay log: {own.applier.error}"
            hint = f"{hint} Without a donor, RESET REPLICA ALL there gives up the rest of the relay log."
            yield make_reason("applier_broken", message, hint, member=own.name)

    def _has_quorum(self) -> bool:
        """Return whether convergence could open the primary. A restarted one needs more replicas than a commit does."""
        primary = Primary(self.primary.name, self.primary.server_uuid, "it has survived")
        reasons = refusals.check_primary(self.situation, self.desired, primary)
        return all(reason.code != "quorum_not_reached" for reason in reasons)

    def _has_unseen_source(self, state: ServerState) -> bool:
        receiver, states = state.receiver, self.situation.observation.states.values()
        known = {each.server_uuid for s in states for each in (s, s.recorded_sidecar) if each}
        return bool(receiver and receiver.state == ON and not receiver.no_space and receiver.source_uuid not in known)

    # --- before the promotion ----------------------------------------------------------------------------------------

    def _stop_receivers(self) -> Optional[Decision]:
        """Otherwise a primary that returns now could send a replica what the survivor lacks."""
        receiving = [state for state in (self.primary, *self.others) if _receives(state)]
        if not receiving:
            return None
        return steps.StopReceivers(receiving[0].name, receiving[0].server_uuid, tuple(s.name for s in receiving[1:]))

    def _close(self) -> Optional[Decision]:
        own = self.primary
        return (
            steps.EndWaitingCommits(own.name, own.server_uuid) if own.writable or own.semi_sync.source_enabled else None
        )

    def _collect_transactions(self) -> Optional[Decision]:
        own = self.primary
        donor = max(filter(self._can_donate, self.others), key=lambda s: len(s.received), default=None)
        for state in (own, donor):
            if state and state.unapplied:
                return steps.CatchUp(state.name, state.server_uuid, state.unapplied)
        return steps.CatchUp(own.name, own.server_uuid, donor.received - own.received, donor.name) if donor else None

    def _can_donate(self, state: ServerState) -> bool:
        """Return whether it continues the survivor's history without a gap, and can send the rest."""
        own = self.primary
        # What it has originated itself is errant. What the survivor has originated, its receiver would discard.
        unusable = (state.received - own.received).of([state.server_uuid, own.server_uuid])
        sends = _applies_everything(state) and not state.fenced and not (state.applier and state.applier.delay)
        locked = self.situation.facts_of(state.name).replication_accounts.get(account_of(self.desired, own))
        return sends and not (unusable or locked) and state.purged <= own.received < state.received

    def _lock_out_absent(self) -> Optional[Decision]:
        """Keep the survivor's former semi-sync replicas from acknowledging, unregistered, when they reconnect."""
        absent = tuple(m.name for u, m in self.registered.items() if not self.situation.observation.by_uuid(u))
        accounts = self._unclaimed_accounts({s.server_uuid for s in self.others})
        if not (self.is_primary and absent and accounts):
            return None
        own = self.primary
        return self._open_for_administration() or steps.LockOut(own.name, own.server_uuid, accounts, absent)

    def _record(self) -> TermRow:
        own, row = self.primary, self.row
        # Two servers that are forced without knowing of each other get terms far apart, so one of them is fenced.
        step = FORCED_STEP * (1 + sorted(m.server_uuid for m in row.members).index(own.server_uuid))
        step += max(self.order.known_term - row.term, 0)
        return TermRow(
            revision=row.revision + step,
            term=row.term + step,
            primary_uuid=own.server_uuid,
            members=self._members(set()),
            k=0,
            acknowledgement=row.acknowledgement,
            no_tx_base=own.semi_sync.no_tx,
            proof=UNPROVEN,
            reason=self.order.reason,
            inherited=str(own.received),
        )

    # --- after the promotion -----------------------------------------------------------------------------------------

    def _finish(self) -> Optional[Decision]:
        """A city opens with semi-sync, if it has a replica. The last server does not wait for one."""
        able = [s for s in self.served if self._can_follow(s)]
        near = [s for s in able if s in self.acknowledgers]
        joining = [s for s in near if s.server_uuid not in self.registered and self._replicates_from_primary(s)]
        return (
            self._lift_own_fence()
            or (None if self.order.city or self._k else self._allow_writes())
            or self._follow(near)
            or self._connect(near, len(near) if self.primary.writable else self.desired.k)
            or (self._record_with(joining, "") if joining else None)
            or self._acknowledge(s for s in near if s.server_uuid in self.registered)
            or self._resume_semi_sync()
            or self._enable_semi_sync(self._k)
            or self._allow_writes()
            or self._follow(able)
        )

    def _can_follow(self, state: ServerState) -> bool:
        """Return whether it can replicate as it is. The others rejoin later, and nothing of theirs is overwritten."""
        pending = self.situation.facts_of(self.primary.name).returns.get(state.server_uuid) == PENDING
        held = state.applier is not None and state.applier.delay and state.applier.state == OFF
        if pending or held or state.writable or self._needs_clone(state) or not self.row.entry(state.server_uuid):
            return False
        return not any(refusals.check_replica(self.situation, self.desired, state, self.primary))

    def _follow(self, states: list[ServerState]) -> Optional[Decision]:
        decision = self._attach(states, last=True)
        if isinstance(decision, steps.Repoint):
            return dataclasses.replace(decision, wait=False)
        for state in states:
            decision = decision or self._disable_misplaced_semi_sync_on(state)
        return decision

    def _write_record(self, uuids: set[str], k: int, what: str, also: Iterable[ServerState] = ()) -> Decision:
        """Name the operator in every record. A repeated run knows by that what it has to finish."""
        return super()._write_record(uuids, k, self.order.reason, also)

    def _members(self, uuids: set[str]) -> tuple[Member, ...]:
        """Keep the members of the current record, in their new roles, so that they are recognized when they return."""

        def entry(member: Member) -> Member:
            if member.server_uuid == self.primary.server_uuid:
                return dataclasses.replace(member, acknowledges=True, read_replica=False, replication_delay=0, out="")
            role = self.desired.member(member.name) or member
            return dataclasses.replace(member, acknowledges=member.server_uuid in uuids, read_replica=role.read_replica)

        return tuple(map(entry, self.row.members))
