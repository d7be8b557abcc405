# SPDX-License-Identifier: BSD-2-Clause
"""Plans for operations on one member: take out of service, bring back, re-point, start and stop. Pure.

The five plans consist of the stages of convergence (``plan.py``) and keep its ordering rules. Other members are left
unchanged. The primary must be reachable and match the membership record; any other repair is left to convergence.

* *Take out*: lock its account on the primary, kill its dump thread, wait until the remaining semi-sync replicas have
  received everything committed, then write the record. The member therefore need not be reachable. If it is, it stops
  acknowledging and may replicate again.
* *Bring back*: it replicates, has no errant transactions and has caught up; then the record counts it; then it
  acknowledges.
* *Follow*: what the manager does automatically for a replica that missed a change of primary. The replica is
  re-pointed, or stopped if it has errant transactions. Nothing is waited for, because no failover can start meanwhile.

No operation skips a transaction.
"""

from __future__ import annotations

import dataclasses
from typing import Iterator, Optional

from ..errors import defect
from ..refusal import Reason, Refusal, make_reason
from ..server.state import OFF, Member, ServerState, TermRow
from ..topology.diagnose import lag
from ..topology.durability import availability_risks
from . import refusals, steps
from .plan import LAG_ALLOWED, Decision, Planner, Settled
from .situation import DesiredState, Primary, Situation, account_of, find_primary

TAKE_OUT, BRING_BACK, REPOINT, START, STOP = "take_out", "bring_back", "repoint", "start", "stop"
OPERATIONS = (TAKE_OUT, BRING_BACK, REPOINT, START, STOP)
FOLLOW = "follow"

CAUGHT_UP = 5.0
"""Replication lag in seconds up to which a member counts as caught up, whatever the number of transactions."""

_REASON = 180
"""The maximum number of characters of a reason that the membership record stores."""

_CONVERGE = (
    "Run mysql_replication (playbook lossless.mysql_ha.site) first, to make the cluster match its membership record."
)


@dataclasses.dataclass(frozen=True)
class Request:
    """An operation on a member. ``operation`` is one of ``OPERATIONS``; ``reason`` is shown in the status."""

    operation: str
    member: str
    reason: str = ""

    @property
    def why(self) -> str:
        return self.reason[:_REASON] or "maintenance"


def next_step(request: Request, situation: Situation, desired: DesiredState) -> Decision:
    """Return the next step, as ``plan.next_step`` does.

    Only the members and the replication login of ``desired`` apply. The membership record supplies the rest.
    """
    registered_state = _as_registered(request, situation, desired)
    primary = find_primary(situation, registered_state)
    reasons = tuple(_common_problems(request, situation, registered_state, primary))
    if reasons:
        return Refusal(reasons)
    if primary is None or situation.term is None:
        raise defect("an operation without a primary")
    planner = _MemberPlanner(request, situation, registered_state, primary)
    reasons = tuple(planner.reasons())
    return Refusal(reasons) if reasons else planner.decide()


def _as_registered(request: Request, situation: Situation, desired: DesiredState) -> DesiredState:
    """Derive the desired state from the membership record. A member being brought back keeps its configured role."""
    term = situation.term
    if term is None:
        return desired
    names = {m.name for m in term.acknowledgers}
    uuids = {m.server_uuid for m in term.acknowledgers}

    def counts(member: Member) -> bool:
        state = situation.state(member.name)
        return state.server_uuid in uuids if state else member.name in names

    read_replicas = {m.name for m in term.read_replicas}
    members = tuple(
        m
        if m.name == request.member and request.operation == BRING_BACK and m.name not in read_replicas
        else dataclasses.replace(m, acknowledges=counts(m))
        for m in situation.observation.members
    )
    return dataclasses.replace(
        desired, members=members, k=term.k, acknowledgement=term.acknowledgement, primary="", expendable=frozenset()
    )


def _common_problems(
    request: Request, situation: Situation, desired: DesiredState, primary: Optional[Primary]
) -> Iterator[Reason]:
    """Yield the reasons against any operation, which must be ruled out before a planner can be built."""
    if request.member not in desired.names:
        yield make_reason(
            "unknown_member",
            f"there is no member {request.member!r}",
            "Name a member of the cluster.",
            members=sorted(desired.names),
        )
    if situation.term is None and situation.observation.states:
        yield make_reason(
            "acknowledgers_unknown", "there is no membership record: no semi-sync replica is registered", _CONVERGE
        )
    if request.operation not in (TAKE_OUT, STOP):
        yield from (r for r in refusals.check_identities(situation, desired) if request.member in r.evidence["members"])
    yield from refusals.check_primary(situation, desired, primary)


class _MemberPlanner(Planner):
    """The planner for an operation on one member. ``target`` is that member's state, or None if it is unreachable."""

    def __init__(self, request: Request, situation: Situation, desired: DesiredState, primary: Primary) -> None:
        super().__init__(situation, desired, primary)
        self.request = request
        self.target = situation.state(request.member)
        if self.term is None:
            raise defect("no membership record")
        self.row: TermRow = self.term
        self.entry: Optional[Member] = next((m for m in self.row.members if self._is_target(m)), None)

    def _is_target(self, member: Member) -> bool:
        if self.target is not None:
            return member.server_uuid == self.target.server_uuid
        return member.name == self.request.member

    @property
    def _entry(self) -> Member:
        if self.entry is None:
            raise defect("the member is not in the membership record")
        return self.entry

    @property
    def _state(self) -> ServerState:
        if self.target is None:
            raise defect("the member is unreachable")
        return self.target

    # --- reasons to refuse -------------------------------------------------------------------------------------------
    def reasons(self) -> Iterator[Reason]:
        """Yield every reason against this operation. A shortage of semi-sync replicas is detected by the stages."""
        name, operation = self.request.member, self.request.operation
        yield from self._drift_problems()
        if name == self.primary.name:
            if operation != BRING_BACK:
                yield make_reason(
                    "member_is_primary",
                    f"{name} is the primary, and this operation applies only to replicas",
                    "Switch over first (mysql_failover, mode planned).",
                    member=name,
                )
            return
        if self.entry is None:
            yield make_reason(
                "member_not_registered",
                f"{name} is not in the membership record",
                "Run mysql_replication (playbook lossless.mysql_ha.site): it seeds and registers new members.",
                member=name,
                registered=[m.name for m in self.row.members],
            )
        if self.target is None:
            if operation != TAKE_OUT:
                silent = self.situation.observation.silent[name]
                out = self.entry is not None and self.entry.out
                yield make_reason(
                    "member_does_not_answer",
                    silent.message,
                    silent.next_step + ("" if out else " It can be taken out of service meanwhile."),
                    member=name,
                    kind=silent.kind,
                )
            return
        yield from self._member_problems(self.target)

    def _drift_problems(self) -> Iterator[Reason]:
        own = self.primary
        found = []
        # A restarted primary is read-only, and may be waiting for the very receiver that is to be started.
        if own.writable or self.request.operation != START:
            if not own.writable:
                found.append(f"{own.name} is read-only")
            if self._k and (not self._is_lossless_source() or own.semi_sync.wait_count < self._k):
                wanted = f"{self._k} acknowledgements (AFTER_SYNC, no timeout)"
                found.append(f"{own.name} does not wait for {wanted}")
        found += [
            f"{s.name} acknowledges but is not registered"
            for s in self.others
            if s.name != self.request.member and self._acknowledging(s) and not self._may_acknowledge(s)
        ]
        if found:
            yield make_reason("not_as_registered", "; ".join(found), _CONVERGE, primary=own.name, k=self._k)

    def _member_problems(self, state: ServerState) -> Iterator[Reason]:
        operation = self.request.operation
        if operation == TAKE_OUT:
            seen, account = state.receiver, account_of(self.desired, state)
            if seen is not None and self._replicates_from_primary(state) and seen.user != account:
                yield make_reason(
                    "login_not_its_own",
                    f"{state.name} replicates as {seen.user} instead of {account}, so it cannot be locked out alone",
                    "Re-point it first (mysql_member, state repointed), so that it uses its own account.",
                    member=state.name,
                    user=seen.user,
                )
        if operation in (TAKE_OUT, STOP) or (operation == FOLLOW and self._stop_if_errant()):
            return
        if operation == FOLLOW and self._is_stopped_on_purpose(state):
            yield make_reason(
                "replica_stopped",
                f"{state.name} is out of service or its applier is stopped, so it is not re-pointed automatically",
                "To resume replication, re-point it (mysql_member, state repointed).",
                member=state.name,
            )
        if operation == FOLLOW and self._could_undo_a_failover(state):
            yield from self._too_few_replicas(
                f"{state.name} is not re-pointed automatically: a failover may have taken it from {self.primary.name}",
                "Check that no other server was promoted, then re-point it (mysql_member, state repointed).",
            ).reasons
        found = list(refusals.check_replica(self.situation, self.desired, state, self.primary))
        if operation == START and not state.witness:
            # An operator who fixed the applier's error may start it. If it stops again, that is reported.
            found = [reason for reason in found if reason.code != "applier_broken"]
            wrong_source = self._wrong_source(state)
            if wrong_source:
                yield make_reason(
                    "not_following_primary",
                    f"{state.name}: {wrong_source}",
                    "Re-point it (mysql_member, state repointed), which also starts it.",
                    why=wrong_source,
                )
        else:
            member = self.desired.member(state.name)
            if member is not None:
                yield from refusals.check_server(self.situation, self.desired, member, state)
        yield from found
        empty = not state.witness and not state.executed and not (state.receiver and state.receiver.source_host)
        if empty or self.situation.facts_of(state.name).wiped_by_clone:
            yield make_reason(
                "member_is_empty",
                f"{state.name} is empty",
                "Run mysql_replication (playbook lossless.mysql_ha.site): it clones new members.",
                member=state.name,
            )

    def _could_undo_a_failover(self, state: ServerState) -> bool:
        """Return whether this replica's acknowledgements could let a demoted primary commit again.

        They cannot if k other replicas acknowledge already, because a failover leaves the old primary fewer than k.
        """
        return state.server_uuid in self.registered and len(self._active()) < self._k

    def _is_stopped_on_purpose(self, state: ServerState) -> bool:
        out = self.entry is not None and bool(self.entry.out)
        return out or state.applier is None or state.applier.state == OFF

    # --- the plans ---------------------------------------------------------------------------------------------------
    def decide(self) -> Decision:
        stages = {
            TAKE_OUT: (self._deregister, self._stop_acknowledging),
            BRING_BACK: (
                self._replicate,
                self._catch_up_applied,
                self._register,
                self._acknowledge_if_registered,
                self._resume_semi_sync,
            ),
            REPOINT: (self._replicate, self._acknowledge_if_registered),
            START: (self._start, self._acknowledge_if_registered),
            STOP: (self._stop,),
            FOLLOW: (self._replicate_without_waiting,),
        }
        for stage in stages[self.request.operation]:
            decision = stage()
            if decision is not None:
                return decision
        return Settled(self.primary.name, tuple(self._warnings()))

    def _deregister(self) -> Optional[Decision]:
        what = f"{self.request.member} out of service: {self.request.why}"
        stay = set(self.registered) - {self._entry.server_uuid}
        decision = self._record_without(stay, what)
        if decision is not None or self._entry.out:
            return decision
        return self._write_record(stay, self._k, what)

    def _stop_acknowledging(self) -> Optional[Decision]:
        """Disable replica-side semi-sync, and only then let the member replicate again."""
        state = self.target
        if state is None:
            return None
        if state.semi_sync.replica_enabled or state.semi_sync.replica_active:
            return steps.StopAcknowledging(state.name, state.server_uuid, "it is out of service")
        account = account_of(self.desired, state)
        if self._is_locked(account):
            return self._readmit(state, account)
        receiver, applier = state.receiver, state.applier
        # Finish an interrupted receiver restart. A replica that was stopped on purpose has its applier stopped too.
        halfway = receiver and applier and receiver.state == OFF != applier.state and not self._wrong_source(state)
        return self._start_stopped_threads(state) if halfway else None

    def _replicate(self) -> Optional[Decision]:
        if self.request.member == self.primary.name:
            return None
        state = self._state
        return (
            self._disable_misplaced_semi_sync_on(state)
            or self._attach([state], last=True)
            or self._connect([state], 1)
            or self._lift_fences([state])
        )

    def _stop_if_errant(self) -> Optional[Decision]:
        state = self._state
        errant_gtids = refusals.errant(self.situation, state, self.primary)
        receives = state.receiver is not None and state.receiver.state != OFF
        will_apply = state.applier is not None and state.applier.state != OFF and state.applier.delay > 0
        if errant_gtids and (receives or will_apply) and state.server_uuid not in self.registered and not state.witness:
            return steps.SetAside(state.name, state.server_uuid, errant_gtids)
        return None

    def _replicate_without_waiting(self) -> Optional[Decision]:
        state = self._state
        decision = (
            self._stop_if_errant() or self._disable_misplaced_semi_sync_on(state) or self._attach([state], last=True)
        )
        if isinstance(decision, steps.StartThreads):
            account, acknowledge = account_of(self.desired, state), self._may_acknowledge(state)
            why = "its receiver had stopped"
            decision = steps.Repoint(state.name, state.server_uuid, self.primary.name, account, acknowledge, why)
        return dataclasses.replace(decision, wait=False) if isinstance(decision, steps.Repoint) else decision

    def _start(self) -> Optional[Decision]:
        state, account = self._state, account_of(self.desired, self._state)
        if self._is_locked(account):
            return self._disable_misplaced_semi_sync_on(state) or self._readmit(state, account)
        return (
            self._disable_misplaced_semi_sync_on(state)
            or (self._attach([state]) if state.witness else self._start_stopped_threads(state))
            or self._connect([state], 1)
        )

    def _catch_up_applied(self) -> Optional[Decision]:
        """Wait until the member has also applied its backlog: replication lag would prolong a failover to it."""
        if self.request.member == self.primary.name or self._entry.server_uuid in self.registered:
            return None
        state = self._state
        if state.applier and state.applier.delay:
            return None
        lag_seconds = lag(state, self.primary, self.primary.server_uuid)
        if len(self.primary.executed - state.executed) <= LAG_ALLOWED or (
            lag_seconds is not None and lag_seconds <= CAUGHT_UP
        ):
            return None
        return steps.WaitReceived(
            state.name, state.server_uuid, self.primary.name, self.primary.executed, applied=not state.witness
        )

    def _register(self) -> Optional[Decision]:
        what = f"{self.request.member} in service"
        if self.target in self.acknowledgers and self._entry.server_uuid not in self.registered:
            return self._record_with([self._state], what)
        return self._write_record(set(self.registered), self._k, what) if self._entry.out else None

    def _acknowledge_if_registered(self) -> Optional[Decision]:
        state = self.target
        return self._acknowledge([state]) if state is not None and state.server_uuid in self.registered else None

    def _stop(self) -> Optional[Decision]:
        state = self._state
        receiver, applier = state.receiver, state.applier
        if receiver is None or applier is None or (receiver.state == OFF and (applier.state == OFF or state.witness)):
            return None
        clients = 0
        if self._may_acknowledge(state) and receiver.state != OFF:
            needed = max(self._k, self.primary.semi_sync.wait_count)
            if len([s for s in self._active() if s is not state]) < needed:
                return self._too_few_replicas(
                    f"cannot stop {state.name}: the primary waits for {needed} acknowledgements and would block every"
                    " commit",
                    "Bring another semi-sync replica back. Then take this one out of service instead of stopping it.",
                )
            clients = needed + self._acknowledging(state)
        return steps.StopThreads(state.name, state.server_uuid, self.primary.name, clients)

    # --- overridden --------------------------------------------------------------------------------------------------
    def _data_to_overwrite(self, state: ServerState) -> Optional[str]:
        """Return None, so that a member operation never clones."""
        return None

    def _unclaimed_accounts(self, stay: set[str]) -> tuple[str, ...]:
        """Return the accounts to lock. A reachable member is locked out by its own account only."""
        accounts = super()._unclaimed_accounts(stay)
        if self.target is None:
            return accounts
        own = account_of(self.desired, self.target)
        return tuple(account for account in accounts if account == own)

    def _members(self, uuids: set[str]) -> tuple[Member, ...]:
        """Return the members of the current record, with only this member changed."""
        own = self._entry.server_uuid == self.primary.server_uuid
        changed = dataclasses.replace(
            self._entry,
            acknowledges=self._entry.acknowledges if own else self._entry.server_uuid in uuids,
            out=self.request.why if self.request.operation == TAKE_OUT else "",
        )
        return tuple(changed if m is self._entry else m for m in self.row.members)

    def _warnings(self) -> Iterator[str]:
        if self.request.operation != TAKE_OUT:
            return
        yield from availability_risks(self.row)
        if self.target is not None:
            return
        facts = self.situation.facts_of(self.primary.name)
        silent = sorted(m.name for m in self.row.acknowledgers if m.name in self.situation.observation.silent)
        if silent and any(facts.replication_accounts.values()):
            yield (
                f"{', '.join(silent)} was also unreachable, so the replication accounts could not be told apart. It may"
                " be locked out too, until it is re-pointed"
            )
