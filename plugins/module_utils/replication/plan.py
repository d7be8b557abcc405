# SPDX-License-Identifier: BSD-2-Clause
"""The convergence planner: choose one step at a time from the current state. Pure.

Nothing is remembered between steps, so the state that a killed run leaves is a starting point like any other. The order
of the steps makes that safe. The membership record in force guarantees that k of its n semi-sync replicas have every
acknowledged transaction, and that with n-k+1 receivers stopped fewer than k can still acknowledge. Therefore:

* A replica is registered before replica-side semi-sync is enabled on it.
* A replica is deregistered only after its account is locked, its dump thread is gone, and k of the remaining replicas
  have everything.
* k is lowered in the record before it is lowered on the primary, and raised on the primary before it is raised in the
  record.
* The record is written once k of its semi-sync replicas have everything that the primary had committed. A commit in
  between is harmless: replicas receive in binlog order, so one that has the record has everything before it.
* A semi-sync replica is deregistered before its data is overwritten. If the primary cannot commit that, it must be
  read-only and have all of its own transactions that the replica received.
* The primary becomes writable last, after semi-sync is enabled and the record is written and acknowledged. Until then
  only the administration account can write.
* A fenced server (offline_mode) is brought online only while it is read-only, and a replica only once it replicates
  from the primary.
"""

from __future__ import annotations

import dataclasses
from typing import Callable, Iterable, Optional, Union

from ..clone.plan import choose_donor, donors_in_order
from ..errors import defect
from ..gtid import EMPTY, GtidSet
from ..mysql_errors import ER
from ..refusal import Reason, Refusal
from ..server.dialect import receiver_gives_up
from ..server.settings import MAXIMUM_TIMEOUT_MS
from ..server.state import (
    CONNECTING,
    DIFFERENT,
    OFF,
    ON,
    PENDING,
    TO_BE_CLONED,
    Member,
    ServerState,
    TermRow,
    database_servers,
)
from ..server.unfit_tables import check_engines, table_findings
from ..topology import reattachment
from ..topology.diagnose import primary_of_record
from ..topology.durability import RPO_SUSPENDED, availability_risks, format_acknowledgement
from . import last_server, refusals, steps, witness_plan
from .situation import (
    DesiredState,
    Primary,
    Situation,
    account_of,
    apply_out_of_service,
    apply_standby,
    find_primary,
    is_demoted,
)
from .steps import Step

LAG_ALLOWED = 100
"""Replication lag in transactions. A semi-sync replica that lacks more would delay commits while it catches up."""


@dataclasses.dataclass(frozen=True)
class Settled:
    """The decision that the cluster has converged and nothing is left to do."""

    primary: str
    warnings: tuple[str, ...] = ()


Decision = Union[Step, Settled, Refusal]
Decide = Callable[[Situation, DesiredState], Decision]
"""A planner function: ``next_step``, or another plan for the same situation."""
_Stage = Callable[[], Optional[Decision]]


def next_step(situation: Situation, desired: DesiredState) -> Decision:
    """Return the next step, ``Settled`` if there is none, or a ``Refusal`` with all reasons if the run must stop."""
    desired = witness_plan.with_recorded_witnesses(desired, situation)
    first = "" if situation.term else desired.primary
    desired = apply_standby(desired, primary_of_record(situation.observation)[0] or first)
    desired = apply_out_of_service(desired, situation)
    if way_back := last_server.decide(situation, desired):
        return way_back
    primary = find_primary(situation, desired)
    reasons = refusals.find_reasons(situation, desired, primary)
    if reasons:
        return Refusal(reasons)
    if primary is None:
        raise defect("a step without a primary")
    return Planner(situation, desired, primary).decide()


class Planner:
    """The planner for one situation. Its methods are the stages from which every plan is built."""

    def __init__(self, situation: Situation, desired: DesiredState, primary: Primary) -> None:
        self.situation = situation
        self.desired = desired
        state = situation.state(primary.name)
        own = desired.member(primary.name)
        if state is None or own is None:
            raise defect("the primary is unreachable")
        self.primary: ServerState = state
        self.own: Member = own
        self.term: Optional[TermRow] = situation.term
        self.registered: dict[str, Member] = {m.server_uuid: m for m in self.term.acknowledgers} if self.term else {}
        self.others: list[ServerState] = [
            s for s in situation.observation.states.values() if s.server_uuid != state.server_uuid
        ]
        self.others.sort(key=lambda s: bool(s.witness))  # a witness begins at what the database servers have
        self.uncommitted = state.uncommitted_acknowledgers(self.term, self.others) if self.term else frozenset()
        members = {m.name: m for m in desired.members}
        self.replicas = [s for s in self.others if s.name in members]
        # Members that are out of service are left unchanged.
        self.served = [s for s in self.replicas if desired.serves(members[s.name])]
        self.acknowledgers = [s for s in self.served if members[s.name].acknowledges]

    def decide(self) -> Decision:
        stages = (
            self._lift_own_fence,
            self._disable_misplaced_semi_sync,
            *(self._registered_stages(self.term) if self.term else self._bootstrap_stages()),
        )
        for stage in stages:
            decision = stage()
            if decision is not None:
                return decision
        return Settled(self.primary.name, tuple(self._warnings()))

    def _bootstrap_stages(self) -> tuple[_Stage, ...]:
        """Return the stages for a cluster without a membership record: set up, then write the first record."""
        return (
            self._first_transaction,
            lambda: self._attach(self.replicas),
            lambda: self._connect(self.replicas, len(self.replicas)),
            lambda: self._lift_fences(self.replicas),
            lambda: self._catch_up(self.acknowledgers),
            lambda: self._acknowledge(self.acknowledgers),
            self._own_schema,
            lambda: self._attach(self.replicas, last=True),
            lambda: self._enable_semi_sync(self.desired.k),
            lambda: self._write_record(
                {s.server_uuid for s in self.acknowledgers}, self.desired.k, "the first registration"
            ),
        )

    def _registered_stages(self, term: TermRow) -> tuple[_Stage, ...]:
        """Return the stages that first make the cluster match its membership record, then reach the desired state."""
        registered = [s for s in self.replicas if self._may_acknowledge(s)]
        staying = [s for s in registered if not self._needs_clone(s) and not self._is_leaving(s)]
        due = [s for s in self.served if s not in self._registered_to_clone()]
        return (
            self._restore_count,
            lambda: self._attach(staying),
            lambda: self._connect(staying, self._k),
            lambda: self._acknowledge(staying),
            self._require_committed_record,
            self._clone_registered,
            lambda: self._enable_semi_sync(self._k),
            self._record_after_unacknowledged,
            self._allow_writes,
            self._lower_k,
            lambda: None if self._replacement_comes_first() else self._shrink(),
            self._lock_out_unregistered,
            lambda: self._attach(due, last=True),
            lambda: self._connect(due, len(due)),
            lambda: self._lift_fences(self.served),
            lambda: self._set_delays(self.served),
            self._grow,
            self._shrink,
            lambda: self._attach(self._registered_to_clone()),
            self._resume_semi_sync,
            self._raise_k,
            self._update_description,
            lambda: witness_plan.apply_sidecar_record(
                term, filter(self._replicates_from_primary, staying), self.primary
            ),
            self._upgrade_schema,
        )

    @property
    def _k(self) -> int:
        if self.term is None:
            raise defect("no membership record")
        return self.term.k

    @property
    def _wait_count(self) -> int:
        """Return the acknowledgements that a commit needs. MySQL's variable is at least 1 on a last server too."""
        semi = self.primary.semi_sync
        return semi.wait_count if semi.source_enabled or self.term is None or self.term.k else 0

    # --- fences ------------------------------------------------------------------------------------------------------
    def _lift_own_fence(self) -> Optional[Decision]:
        """Bring the primary online first, or no replica can connect. It is read-only, or the run was refused."""
        if self.primary.fenced:
            return steps.GoOnline(self.primary.name, self.primary.server_uuid, self.primary.name)
        return None

    def _lift_fences(self, states: Iterable[ServerState]) -> Optional[Decision]:
        """Bring a demoted server online only once it replicates from the primary."""
        for state in states:
            if state.fenced and state.super_read_only and self._replicates_from_primary(state):
                return steps.GoOnline(state.name, state.server_uuid, self.primary.name)
        return None

    # --- each side of semi-sync only where it belongs ----------------------------------------------------------------
    def _disable_misplaced_semi_sync(self) -> Optional[Decision]:
        own = self.primary
        if own.semi_sync.replica_enabled:
            return steps.StopAcknowledging(own.name, own.server_uuid, "it is the primary", restart=False)
        for state in self.others:
            decision = self._disable_misplaced_semi_sync_on(state)
            if decision is not None:
                return decision
        return None

    def _disable_misplaced_semi_sync_on(self, state: ServerState) -> Optional[Decision]:
        """On a replica, disable source-side semi-sync, and replica-side semi-sync too unless it is registered."""
        semi = state.semi_sync
        if semi.source_enabled:
            return steps.Disarm(state.name, state.server_uuid)
        if reset := witness_plan.reset_stale_sidecar(self.situation, state, self.primary):
            return reset
        if (semi.replica_enabled or semi.replica_active) and not self._may_acknowledge(state):
            desired_member = state.name in self.desired.names
            why = "it is not registered" if desired_member else "it is no longer a member"
            return steps.StopAcknowledging(state.name, state.server_uuid, why, restart=desired_member)
        return None

    def _may_acknowledge(self, state: ServerState) -> bool:
        if self.term is None:
            return state in self.acknowledgers
        return state.server_uuid in self.registered and state.server_uuid not in self.uncommitted

    def _require_committed_record(self) -> Optional[Decision]:
        if not self.uncommitted:
            return None
        names = ", ".join(sorted(self.registered[uuid].name for uuid in self.uncommitted))
        return self._too_few_replicas(
            f"the membership record that registers {names} still waits for its acknowledgement on {self.primary.name}",
            "Bring the other semi-sync replicas back, then run again. One of them may have been promoted meanwhile.",
        )

    def _own_schema(self) -> Optional[Decision]:
        if self.situation.facts_of(self.primary.name).own_schema:
            return None
        return self._open_for_administration() or steps.CreateSchema(self.primary.name, self.primary.server_uuid)

    def _upgrade_schema(self) -> Optional[Decision]:
        if self.situation.facts_of(self.primary.name).schema_outdated and self._can_commit():
            return steps.CreateSchema(self.primary.name, self.primary.server_uuid, upgrade=True)
        return None

    def _first_transaction(self) -> Optional[Decision]:
        """Commit a first GTID on a primary whose data predates GTIDs, so that its clones can be recognized."""
        if self.primary.executed or not self.situation.facts_of(self.primary.name).user_tables:
            return None
        if not self._can_commit():
            return self._too_few_replicas(
                f"{self.primary.name} has data but no GTID, and cannot commit a first transaction",
                "Set rpl_semi_sync_source_enabled=OFF on it and run again. The run enables semi-sync again.",
            )
        return self._open_for_administration() or steps.CreateSchema(self.primary.name, self.primary.server_uuid)

    def _open_for_administration(self) -> Optional[Decision]:
        if self.primary.super_read_only:
            return steps.OpenForAdministration(self.primary.name, self.primary.server_uuid)
        return None

    # --- replication -------------------------------------------------------------------------------------------------
    def _attach(self, states: Iterable[ServerState], *, last: bool = False) -> Optional[Decision]:
        """Make these servers replicate from the primary. With ``last``, a locked account cannot be left for later."""
        for state in states:
            decision = self._attach_one(state, last)
            if decision is not None:
                return decision
        return None

    def _attach_one(self, state: ServerState, last: bool) -> Optional[Decision]:
        if state.witness and state.server_uuid not in self.registered and self._errant(state):
            return steps.ResetWitness(state.name, state.server_uuid, f"{self.primary.name} lacks {self._errant(state)}")
        wipes = self._data_to_overwrite(state)
        if wipes is not None:
            return self._clone(state, wipes)
        account = account_of(self.desired, state)
        if self._is_locked(account):
            return self._readmit(state, account) if last or self._can_commit() else None
        why = self._receiver_drift(state, account)
        if why:
            # Before the first membership record the setting is kept. Afterwards the record decides.
            acknowledge = self._may_acknowledge(state) if self.term else state.semi_sync.replica_enabled
            base = self._base() if state.witness else EMPTY
            if base is None and (not state.executed or self.primary.purged - state.executed):
                return None  # see _warnings
            step = steps.Repoint(
                state.name, state.server_uuid, self.primary.name, account, acknowledge, why, base=base or EMPTY
            )
            return self._refuse_to_undo_a_failover(state) or step
        return self._start_stopped_threads(state)

    def _errant(self, state: ServerState) -> GtidSet:
        return refusals.errant(self.situation, state, self.primary)

    def _base(self) -> Optional[GtidSet]:
        return witness_plan.base_of_quorum(self.situation, self.primary, self.acknowledgers)

    def _start_stopped_threads(self, state: ServerState) -> Optional[Decision]:
        if state.receiver is None or state.applier is None:
            raise defect("a replica without a channel")
        stopped = [
            what for what, part in (("receiver", state.receiver), ("applier", state.applier)) if part.state == OFF
        ]
        if stopped:
            step = steps.StartThreads(state.name, state.server_uuid, " and the ".join(stopped))
            return self._refuse_to_undo_a_failover(state) or step
        return None

    def _refuse_to_undo_a_failover(self, state: ServerState) -> Optional[Refusal]:
        """Refuse to attach a semi-sync replica that a failover may have taken from this primary."""
        running = state.receiver is not None and state.receiver.state != OFF
        if self.term is None or (running and not self._wrong_source(state)):
            return None
        doubt = reattachment.doubt(state.server_uuid, self.term, self.primary, self.others, locked=True)
        if not doubt:
            return None
        message = f"{state.name} may have been stopped by a failover from {self.primary.name}: {doubt}"
        next_step = (
            "Bring the other semi-sync replicas back. If you know that none of them was promoted, start replication"
            f" from {self.primary.name} on {state.name} manually, then run again."
        )
        return Refusal((Reason("primary_in_doubt", message, {"member": state.name}, next_step),))

    def _set_delays(self, states: Iterable[ServerState]) -> Optional[Decision]:
        """Set SOURCE_DELAY. Never delay a registered semi-sync replica, or a rewound server that is unverified."""
        returns = self.situation.facts_of(self.primary.name).returns
        for state in states:
            member = self.desired.member(state.name)
            if member is None or state.applier is None or state.applier.delay == member.replication_delay:
                continue
            if self._has_manual_delay(state):
                continue
            needed_now = state.server_uuid in self.registered or returns.get(state.server_uuid) == PENDING
            if not (member.replication_delay and needed_now):
                return steps.SetDelay(state.name, state.server_uuid, member.replication_delay)
        return None

    def _has_manual_delay(self, state: ServerState) -> bool:
        """Return whether the replica has a delay that is in neither the inventory nor the membership record.

        Removing such a delay would apply the whole backlog.
        """
        entries = (*self.desired.members, *(self.term.members if self.term else ()))
        managed = any(m.replication_delay for m in entries if m.name == state.name)
        return state.applier is not None and state.applier.delay > 0 and not managed

    def _is_locked(self, account: str) -> bool:
        return bool(self.situation.facts_of(self.primary.name).replication_accounts.get(account))

    def _can_commit(self) -> bool:
        """Return whether a commit on the primary would be acknowledged now, so that this run would not hang."""
        semi = self.primary.semi_sync
        return not semi.source_enabled or len(self._active()) >= semi.wait_count

    def _readmit(self, state: ServerState, account: str) -> Decision:
        """Unlock a replica's account. An earlier stage has ensured that it is registered or does not acknowledge."""
        if not self._can_commit():
            return self._too_few_replicas(
                f"the replication account of {state.name} is locked, and unlocking it would not be acknowledged",
                "Bring the other semi-sync replicas back.",
            )
        opening = self._open_for_administration()
        return opening or steps.Readmit(self.primary.name, self.primary.server_uuid, account, state.name)

    def _receiver_drift(self, state: ServerState, account: str) -> str:
        """Return why the receiver must be reconfigured, or "" if its configuration is correct."""
        wrong_source, seen = self._wrong_source(state), state.receiver
        if wrong_source or seen is None:
            return wrong_source
        if state.witness and seen.state != ON and self.primary.purged - state.received:
            return f"{self.primary.name} has purged what it needs next"
        if seen.user != account:
            return f"it logs in as {seen.user or '(no user)'}"
        if self.primary.admin_port_users and seen.source_port != self.primary.port_for(self.own, account):
            return f"it connects to port {seen.source_port}"
        if not seen.auto_position:
            return "it replicates by binlog file and position"
        if self.situation.facts_of(state.name).another_password:
            return "it logs in with the old password"
        if not seen.ssl or (self.desired.ca and not seen.ssl_verify):
            return "its connection does not use verified TLS"
        if seen.connect_retry != self.desired.connect_retry:
            return f"it retries every {seen.connect_retry} s"
        if receiver_gives_up(state.version, seen.retry_count):
            return f"it gives up after {seen.retry_count} attempts"
        if abs(seen.heartbeat_period - self.desired.heartbeat_period) > 0.001:
            return f"it requests heartbeats every {seen.heartbeat_period:g} s"
        if seen.state != ON and seen.error_number in ER.RECEIVER_LOGIN_REFUSED:
            return f"its login is refused ({seen.error_number})"
        return ""

    def _wrong_source(self, state: ServerState) -> str:
        """Return why the server's replication source is not the primary, or "" if it is."""
        seen = state.receiver
        if seen is None or state.applier is None or not seen.source_host:
            return "it has no source"
        if not self.own.listens_at(seen.source_host, seen.source_port):
            return f"it replicates from {seen.source_host}:{seen.source_port}"
        if seen.source_uuid and seen.source_uuid != self.primary.server_uuid and (seen.state == ON or state.witness):
            return f"it replicates from another server at that address ({seen.source_uuid})"
        return ""

    def _connect(self, states: list[ServerState], enough: int) -> Optional[Decision]:
        """Wait for receivers that are still connecting, while fewer than ``enough`` are connected."""
        connected = [s for s in states if self._replicates_from_primary(s)]
        if len(connected) >= min(enough, len(states)):
            return None
        for state in states:
            locked = self._is_locked(account_of(self.desired, state))
            if state.receiver and state.receiver.state == CONNECTING and not locked:
                return steps.WaitConnected(state.name, state.server_uuid, self.primary.name)
        return None

    def _replicates_from_primary(self, state: ServerState) -> bool:
        seen = state.receiver
        return bool(seen and seen.state == ON and seen.source_uuid == self.primary.server_uuid)

    def _acknowledging(self, state: ServerState) -> bool:
        return (
            self._replicates_from_primary(state) and state.semi_sync.replica_enabled and state.semi_sync.replica_active
        )

    # --- seeding -----------------------------------------------------------------------------------------------------
    def _data_to_overwrite(self, state: ServerState) -> Optional[str]:
        """Describe the data that cloning this server would overwrite ("" for none). Return None if it needs no clone.

        A server that needs a clone and may not be overwritten (``expendable``) was refused earlier.
        """
        if self.situation.facts_of(state.name).wiped_by_clone:
            return ""
        errant_gtids = self._errant(state)
        if errant_gtids or state.witness:
            return str(errant_gtids) or None
        if state.name in self.desired.rebuild:
            return "all its data"
        returned = self.situation.facts_of(self.primary.name).returns.get(state.server_uuid)
        if returned in (DIFFERENT, TO_BE_CLONED, PENDING) and state.name in self.desired.expendable:
            return "rewound data that was not verified against the primary"
        gap = self.primary.purged - state.stored
        if state.applier and state.applier.error_number and state.applier.state == OFF:
            return "data on which its applier stopped"
        tables = refusals.unlogged_tables(self.situation, state)
        if tables:
            return f"{tables} tables of its own"
        if gap:
            return f"data that lacks {gap}" if state.executed else ""
        if not state.executed and not (state.receiver and state.receiver.source_host):
            # An empty server could replay all binlogs, but data that was loaded without logging is in none of them.
            return "" if self.situation.facts_of(self.primary.name).user_tables else None
        return None

    def _needs_clone(self, state: ServerState) -> bool:
        """Return whether the server will be overwritten. If it is registered, it must be deregistered first."""
        return self._data_to_overwrite(state) is not None

    def _registered_to_clone(self) -> list[ServerState]:
        servers = (s for s in database_servers(self.acknowledgers) if s.server_uuid in self.registered)
        return sorted(filter(self._needs_clone, servers), key=self._acknowledging)

    def _clone_registered(self) -> Optional[Decision]:
        """Clone a semi-sync replica without which the primary cannot commit, and so cannot deregister it."""
        own, waiting = self.primary, self._registered_to_clone()
        if self.term is None or not waiting:
            return None
        state, active = waiting[0], self._active()
        if len(active) - (state in active) >= self._k or (own.writable and len(active) >= self._k):
            return None
        if len(active) >= self._k and len(self.acknowledgers) > self._k:
            return None  # another replica can take its place first
        if not self._can_commit_after_clone():
            return None
        refusal = refusals.check_clone_of_registered(self.situation, self.term, state, own, [s.name for s in waiting])
        return Refusal((refusal,)) if refusal else self._clone(state, self._data_to_overwrite(state) or "", True)

    def _can_commit_after_clone(self) -> bool:
        return len([s for s in self.acknowledgers if s.server_uuid in self.registered]) >= self._k

    def _clone(self, state: ServerState, wipes: str, registered: bool = False) -> Decision:
        if state.server_uuid in self.registered and not registered:
            outage = (
                " Or accept an outage until the clone ends: run mysql-ha pause, and SET GLOBAL super_read_only = ON"
                f" on {self.primary.name}."
            )
            return self._too_few_replicas(
                f"{state.name} must be cloned, but cannot be removed from the membership record",
                f"Bring back or add another semi-sync replica first.{outage * self._can_commit_after_clone()}"
                " Then run again.",
            )
        attached = [s for s in self.served if self._replicates_from_primary(s)]
        acknowledging = [s for s in attached if self._acknowledging(s) and s.server_uuid in self.registered]
        spare = self.term is None or len(acknowledging) > self._k
        donors = donors_in_order(
            [s for s in database_servers(attached) if not self._needs_clone(s)],
            {s.name for s in acknowledging},
            self.primary,
            spare=spare,
        )
        side = {m.name: m.standby for m in self.desired.members}
        donors = sorted(donors, key=lambda each: side[each.name] != side[state.name])
        facts = self.situation.facts_of
        donor = choose_donor(
            state,
            donors,
            self.primary,
            clone_active={s.name for s in (state, self.primary, *donors) if facts(s.name).clone_active},
            accepts_damage=bool(self.desired.accepted_by),
        )
        if isinstance(donor, Reason):
            if not (wipes or registered or self.primary.purged or self.primary.fitness.objection):
                return self._replay(state)
            return Refusal((donor,))
        if engines := tuple(check_engines(facts(self.primary.name))):
            return Refusal(engines)
        member = self.desired.member(donor.name)
        if member is None:
            raise defect("an unknown member")
        return steps.Clone(
            state.name,
            state.server_uuid,
            donor.name,
            donor.server_uuid,
            member.host,
            member.replication_port,
            wipes,
            registered,
        )

    def _replay(self, state: ServerState) -> Decision:
        """Seed an empty server that cannot be cloned by replaying the binlogs, of which the primary still has all."""
        account = account_of(self.desired, state)
        if self._is_locked(account):
            return self._readmit(state, account)
        return steps.Repoint(
            state.name,
            state.server_uuid,
            self.primary.name,
            account,
            False,
            "it is empty and cannot be cloned, and the primary still has all its binlogs",
        )

    # --- semi-sync ---------------------------------------------------------------------------------------------------
    def _catch_up(self, states: Iterable[ServerState]) -> Optional[Decision]:
        for state in states:
            if len(self.primary.executed - state.received) > LAG_ALLOWED:
                return steps.WaitReceived(state.name, state.server_uuid, self.primary.name, self.primary.executed)
        return None

    def _acknowledge(self, states: Iterable[ServerState]) -> Optional[Decision]:
        for state in states:
            if not self._replicates_from_primary(state) or witness_plan.sidecar_is_unavailable(state):
                continue
            if state.server_uuid in self.uncommitted:
                return self._require_committed_record()
            if witness_plan.needs_handover(state) or not self._acknowledging(state):
                return steps.Acknowledge(state.name, state.server_uuid, state.uses_sidecar)
        return None

    def _active(self, uuids: Optional[Iterable[str]] = None) -> list[ServerState]:
        """Return the replicas that acknowledge now: of the given ones, else the registered, else the desired ones."""
        if uuids is None:
            uuids = self.registered.keys() if self.term else {s.server_uuid for s in self.acknowledgers}
        allowed = set(uuids)
        return [s for s in self.others if s.server_uuid in allowed and self._acknowledging(s)]

    def _is_lossless_source(self) -> bool:
        semi = self.primary.semi_sync
        return (
            semi.source_enabled
            and semi.wait_point == "AFTER_SYNC"
            and semi.wait_no_replica
            and semi.timeout_ms >= MAXIMUM_TIMEOUT_MS
        )

    def _enable_semi_sync(self, k: int) -> Optional[Decision]:
        """Make the primary wait for at least k. A higher count is lowered by another stage, after the record."""
        semi = self.primary.semi_sync
        if not k or (self._is_lossless_source() and semi.wait_count >= k):
            return None
        if len(self._active()) < k:
            return self._too_few_replicas(
                f"{self.primary.name} cannot wait for {k} acknowledgements",
                "Bring the semi-sync replicas back. With semi-sync enabled now, the primary would block every commit.",
            )
        count = max(k, semi.wait_count) if semi.source_enabled else k
        return steps.Arm(self.primary.name, self.primary.server_uuid, count)

    def _restore_count(self) -> Optional[Decision]:
        """Raise the wait count of a primary that waits for fewer than the recorded k, before any replica is attached.

        Only a manual change causes this. Commits may block until the next steps have attached the semi-sync replicas.
        """
        semi = self.primary.semi_sync
        if not semi.source_enabled or semi.wait_count >= self._k:
            return None
        reachable = [s for s in self.others if s.server_uuid in self.registered]
        if len(reachable) < self._k:
            return self._too_few_replicas(
                f"{self.primary.name} waits for {semi.wait_count} acknowledgements, but the membership record requires"
                f" {self._k}",
                "Bring the semi-sync replicas back. Until then, commits are on fewer servers than the record states.",
            )
        return steps.Arm(self.primary.name, self.primary.server_uuid, self._k)

    def _too_few_replicas(self, what: str, next_step: str) -> Refusal:
        active = sorted(s.name for s in self._active())
        named = sorted(m.name for m in self.registered.values()) or sorted(s.name for s in self.acknowledgers)
        silent = {n: a.message for n, a in self.situation.observation.silent.items()}
        evidence = {"acknowledging": active, "registered": named, "silent": silent}
        # A member that has left the inventory is not re-pointed, however healthy it is.
        if removed := sorted(set(named) - set(active) - set(silent) - set(self.desired.names)):
            next_step += f" Put {', '.join(removed)} back in the inventory until a run has succeeded."
        message = f"{what}: {len(active)} of {len(named)} replicas acknowledge ({', '.join(active) or 'none'})"
        return Refusal((Reason("too_few_acknowledgers", message, evidence, next_step),))

    # --- the membership record ---------------------------------------------------------------------------------------
    def _record_after_unacknowledged(self) -> Optional[Decision]:
        """Write a new record if the primary has restarted, was demoted, or has counted unacknowledged commits."""
        if self.term is None:
            raise defect("no membership record")
        own = self.primary
        if is_demoted(own, self.term):
            step = self._write_record(set(self.registered), self._k, f"the switchover from {own.name} was abandoned")
            return dataclasses.replace(step, remove_source=True) if isinstance(step, steps.WriteTerm) else step
        what = ""
        if self.term.written_at and self.term.written_at < own.clock - own.uptime:
            what = f"{own.name} was restarted"
        elif own.semi_sync.no_tx != self.term.no_tx_base:
            what = f"{own.name} counts {own.semi_sync.no_tx} unacknowledged commits, not {self.term.no_tx_base}"
        return self._write_record(set(self.registered), self._k, what) if what else None

    def _allow_writes(self) -> Optional[Decision]:
        if self.primary.writable:
            return None
        return steps.AllowWrites(self.primary.name, self.primary.server_uuid)

    def _lower_k(self) -> Optional[Decision]:
        if self.desired.k < self._k:
            what = f"wait for {self.desired.k} instead of {self._k}"
            return self._write_record(set(self.registered), self.desired.k, what)
        if self._wait_count > max(self._k, self.desired.k):
            return steps.Arm(self.primary.name, self.primary.server_uuid, max(self._k, self.desired.k))
        return None

    def _is_leaving(self, state: ServerState) -> bool:
        """Return whether the server is becoming a read replica, and its replication account is already locked.

        The account stays locked until the server is deregistered.
        """
        return not self._wants_acknowledger(state.name) and self._is_locked(account_of(self.desired, state))

    def _replacement_comes_first(self) -> bool:
        """Return whether a semi-sync replica can leave, or become a read replica, only after its replacement."""
        leaving = [s for s in self.others if s.server_uuid in self.registered and not self._wants_acknowledger(s.name)]
        newcomers = [s for s in self.acknowledgers if s.server_uuid not in self.registered]
        staying = self._active(s.server_uuid for s in self.acknowledgers if s.server_uuid in self.registered)
        return bool(leaving and newcomers) and len(staying) < self._k and not any(map(self._is_leaving, leaving))

    def _shrink(self) -> Optional[Decision]:
        stay = {
            s.server_uuid for s in self.acknowledgers if s.server_uuid in self.registered and not self._needs_clone(s)
        }
        for uuid, member in self.registered.items():
            # An unreachable replica that is still desired stays, unless another server now answers under its name.
            if member.name in self.situation.observation.silent and self._wants_acknowledger(member.name):
                stay.add(uuid)
        # Where several need a clone, enough of them go on acknowledging until the others are back.
        for state in reversed(self._registered_to_clone()):
            if self._acknowledging(state) and len(self._active(stay)) < self._k:
                stay.add(state.server_uuid)
        return self._record_without(
            stay, f"without {', '.join(m.name for u, m in self.registered.items() if u not in stay)}"
        )

    def _record_without(self, stay: set[str], what: str) -> Optional[Decision]:
        """Write a record with only these semi-sync replicas, once the others can no longer acknowledge."""
        gone = [m for uuid, m in self.registered.items() if uuid not in stay]
        if not gone:
            return None
        if len(self._active(stay)) < self._k:
            return self._too_few_replicas(
                f"cannot deregister {', '.join(m.name for m in gone)}: {self._k} of the others must have every commit",
                "First bring back or add another semi-sync replica. With k = n none can be removed: lower k first.",
            )
        if self._k and len(self._active(stay)) < self._wait_count:
            # The wait count was raised but not yet recorded. The record promises k, so waiting for k is enough.
            return steps.Arm(self.primary.name, self.primary.server_uuid, self._k)
        names = tuple(m.name for m in gone)
        open_accounts = self._unclaimed_accounts(stay)
        if open_accounts:
            return steps.LockOut(self.primary.name, self.primary.server_uuid, open_accounts, names)
        return self._write_record(stay, self._k, what)

    def _wants_acknowledger(self, name: str) -> bool:
        member = self.desired.member(name)
        return bool(member and member.acknowledges)

    def _unclaimed_accounts(self, stay: set[str]) -> tuple[str, ...]:
        """Return the accounts with which a departing server could still connect.

        These are all replication accounts except those of the remaining servers and of the primary, which needs its own
        once it is a replica. The membership record does not store which account an unreachable server uses, so every
        account that no reachable server claims is locked. It is unlocked again for a server that needs it.
        """
        claimed = {
            account_of(self.desired, s)
            for s in self.replicas
            if s.server_uuid in stay or s.server_uuid not in self.registered
        }
        claimed |= {account_of(self.desired, s) for s in self.others if s.server_uuid in stay}
        claimed.add(account_of(self.desired, self.primary))
        replaced = {m.name for uuid, m in self.registered.items() if uuid not in stay}
        claimed -= {
            account_of(self.desired, s) for s in self.replicas if s.name in replaced and s.server_uuid not in stay
        }
        facts = self.situation.facts_of(self.primary.name)
        accounts = facts.replication_accounts
        return tuple(
            sorted(
                user
                for user, locked in accounts.items()
                if user not in claimed and (not locked or user in facts.dump_users)
            )
        )

    def _lock_out_unregistered(self) -> Optional[Decision]:
        """Lock out an unregistered server that uses one of our accounts: it could acknowledge without being counted."""
        if any(name in self.situation.observation.silent for name in self.desired.names):
            return None  # it could be the unreachable member
        attached = self.situation.facts_of(self.primary.name).dump_users
        accounts = tuple(user for user in self._unclaimed_accounts(set(self.registered)) if user in attached)
        if not accounts or not self._can_commit():
            return None
        return steps.LockOut(self.primary.name, self.primary.server_uuid, accounts, ("an unregistered server",))

    def _grow(self) -> Optional[Decision]:
        newcomers = [
            s for s in self.acknowledgers if s.server_uuid not in self.registered and self._replicates_from_primary(s)
        ]
        if not newcomers:
            return None
        return self._record_with(newcomers, f"with {', '.join(s.name for s in newcomers)}")

    def _record_with(self, newcomers: list[ServerState], what: str) -> Optional[Decision]:
        """Write a record that also counts these replicas. They start to acknowledge afterwards."""
        returns = self.situation.facts_of(self.primary.name).returns
        for state in newcomers:
            if returns.get(state.server_uuid) == PENDING:
                return steps.WaitVerified(state.name, state.server_uuid, self.primary.name)
        late = self._catch_up(newcomers)
        if late is not None:
            return late
        uuids = set(self.registered) | {s.server_uuid for s in newcomers}
        return self._write_record(uuids, self._k, what, also=newcomers)

    def _resume_semi_sync(self) -> Optional[Decision]:
        """Let a last server wait for acknowledgements again, as soon as a replica sends them."""
        if self._k or not self._active():
            return None
        k = min(max(self.desired.k, 1), len(self._active()))
        return self._enable_semi_sync(k) or self._write_record(set(self.registered), k, "semi-sync resumed")

    def _raise_k(self) -> Optional[Decision]:
        if self.desired.k <= self._k or not self._k:
            return None
        if self.primary.semi_sync.wait_count < self.desired.k:
            return self._enable_semi_sync(self.desired.k)
        return self._write_record(
            set(self.registered), self.desired.k, f"wait for {self.desired.k} instead of {self._k}"
        )

    def _update_description(self) -> Optional[Decision]:
        if self.term is None:
            raise defect("no membership record")
        members = self._members(set(self.registered))
        if set(members) != set(self.term.members):
            return self._write_record(set(self.registered), self._k, steps.NEW_DESCRIPTION)
        if self.term.acknowledgement != self.desired.acknowledgement:
            where = format_acknowledgement(self.desired.acknowledgement)
            return self._write_record(set(self.registered), self._k, f"acknowledged {where}")
        return None

    def _write_record(self, uuids: set[str], k: int, what: str, also: Iterable[ServerState] = ()) -> Decision:
        """Write a record with these semi-sync replicas. Its commit needs the primary's current wait count."""
        active = self._active(uuids)
        holders = active + [s for s in also if s not in active]
        needed = max(k, self._wait_count)
        if len(self._active()) < needed:
            return self._too_few_replicas(
                f"the change to the membership record ({what}) needs {needed} acknowledgements",
                "Bring the semi-sync replicas back. With fewer than k, the change itself cannot be acknowledged.",
            )
        opening = self._open_for_administration()
        if opening is not None:
            return opening
        old = self.term
        row = TermRow(
            revision=old.revision + 1 if old else 1,
            term=old.term if old else 1,
            primary_uuid=self.primary.server_uuid,
            members=self._members(uuids),
            k=k,
            acknowledgement=self.desired.acknowledgement,
            no_tx_base=self.primary.semi_sync.no_tx,
            proof=old.proof if old else "proven",
            reason=what[:255],
        )
        return steps.WriteTerm(
            self.primary.name, self.primary.server_uuid, row, tuple(sorted(s.name for s in holders)), what
        )

    def _members(self, uuids: set[str]) -> tuple[Member, ...]:
        """Return the members of a record with these semi-sync replicas. Registered ones stay until deregistered."""
        observation = self.situation.observation
        rows: list[Member] = []
        for member in self.desired.members:
            state = observation.states.get(member.name)
            uuid = state.server_uuid if state else self._registered_uuid(member.name)
            if not uuid:
                continue
            own = uuid == self.primary.server_uuid
            member = self._with_remaining_delay(member, uuid, state)
            settled = uuid not in self.registered or (state is not None and self._acknowledging(state))
            recorded = self.term.entry(uuid) if self.term else None
            member = witness_plan.with_sidecar(member, state, recorded, self.desired, settled=settled)
            rows.append(
                dataclasses.replace(
                    member, server_uuid=uuid, acknowledges=member.acknowledges if own else uuid in uuids
                )
            )
        listed = {m.server_uuid for m in rows}
        leaving = [m for uuid, m in self.registered.items() if uuid in uuids and uuid not in listed]
        names = {m.name for m in leaving}
        rows = [m for m in rows if m.name not in names or m.server_uuid in uuids]
        return tuple(rows + leaving)

    def _with_remaining_delay(self, member: Member, uuid: str, state: Optional[ServerState]) -> Member:
        """Keep a member recorded as a delayed replica until its server is seen without the delay.

        Otherwise the manager would register it with its delay, which would then count as a manual one, and stay.
        """
        recorded = next((m for m in self.term.read_replicas if m.server_uuid == uuid), None) if self.term else None
        removed = state is not None and not (state.applier and state.applier.delay)
        if recorded is None or not recorded.replication_delay or member.replication_delay or removed:
            return member
        return dataclasses.replace(member, replication_delay=recorded.replication_delay, read_replica=True)

    def _registered_uuid(self, name: str) -> str:
        members = self.term.members if self.term else ()
        return next((m.server_uuid for m in members if m.name == name), "")

    def _warnings(self) -> Iterable[str]:
        for member in self.desired.members:
            silent = self.situation.observation.silent.get(member.name)
            if silent:
                yield f"{member.name} is unreachable and was left unchanged: {silent.message}"
        for member in self.desired.members:
            if member.out:
                yield f"{member.name} is out of service ({member.out}) and was left unchanged"
        if self.term and not self.term.k:
            yield RPO_SUSPENDED
        elif self.term and self.term.read_replicas:
            # Read replicas look like spare servers, but are not.
            yield from (f"read replicas do not count: {sentence}" for sentence in availability_risks(self.term))
        if not self.own.promotable:
            yield f"{self.own.name} is the primary, but is configured not to be promoted. Switch over, then run again"
        yield from (f"{text}." for _code, text in table_findings(self.situation.facts_of(self.primary.name)))
        yield from witness_plan.warnings(self.served, self.primary, can_begin=self._base() is not None)
        for state in self.served:
            if self._has_manual_delay(state):
                yield (
                    f"{state.name} has a SOURCE_DELAY that is not in the inventory, and keeps it: set"
                    " mysql_ha_replication_delay for it, or remove the delay on the server"
                )
            wanted = self.desired.member(state.name)
            if wanted and wanted.replication_delay and state.applier and not state.applier.delay:
                yield f"{state.name} is not delayed yet. Wait until its rejoin is verified, then run again"
            if state.receiver and state.receiver.state != ON:
                yield f"{state.name}: the receiver is {state.receiver.state}: {state.receiver.error or 'no error'}"
