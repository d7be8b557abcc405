# SPDX-License-Identifier: BSD-2-Clause
"""State and operations shared by emergency failover, switchover and the resumption of an interrupted run."""

from __future__ import annotations

import dataclasses
from contextlib import contextmanager
from typing import Any, Callable, Iterable, Iterator, Mapping, NoReturn, Optional, Protocol, Sequence

from ..errors import HaError
from ..files.journal import END, TESTIMONY, Journal
from ..gtid import GtidSet
from ..refusal import Refusal
from ..server.acknowledgers import DumpThread
from ..server.applier_progress import ApplierActivity
from ..server.skipped_transactions import Skip
from ..server.state import Member, Observation, ServerState, TermRow
from ..topology import diagnose as verdicts
from ..topology.diagnose import Diagnosis, diagnose
from ..topology.proof import Proof, semi_sync_report_as_result
from ..topology.semi_sync_report import SemiSyncReport
from . import plan, read_replicas
from .faults import reach
from .plan import EMERGENCY, Elected, NextTerm, Request, Start
from .report import Refused, Report
from .wait_applied import ApplierWait

_FINAL_POLLS = 3

CATCH_UP = "catch_up"
"""The journal record of a replica that is re-pointed to another replica."""


class Effects(Protocol):
    """The server operations that a run uses. ``effects.LiveEffects`` implements and documents them."""

    def clock(self) -> float: ...
    def wall(self) -> float: ...
    def observe(self, names: Optional[Sequence[str]] = None) -> Observation: ...
    def add_members(self, members: Sequence[Member]) -> None: ...
    def wait(self, seconds: float) -> None: ...
    def pause(self, seconds: float) -> None: ...
    def blockers(self, name: str, older_than: float) -> list[dict[str, Any]]: ...
    def long_writers(self, name: str, older_than: float) -> list[dict[str, Any]]: ...
    def cached_indexes(self, name: str) -> list[dict[str, Any]]: ...
    def ask_keeper(self, name: str, request: Optional[Mapping[str, Any]]) -> None: ...
    def keeper_reply(self, name: str) -> Optional[Mapping[str, Any]]: ...
    def log_waits(self, name: str) -> bool: ...
    def lock(self, names: Sequence[str], required: int, wait: float) -> list[str]: ...
    def keep_locks(self) -> None: ...
    def release_locks(self) -> None: ...
    def stop_receivers(self, names: Sequence[str]) -> dict[str, Optional[HaError]]: ...
    def start_receivers(self, names: Sequence[str]) -> dict[str, Optional[HaError]]: ...
    def start_appliers(self, names: Sequence[str]) -> dict[str, Optional[HaError]]: ...
    def applied(self, name: str, gtids: GtidSet, wait: float) -> tuple[bool, GtidSet, str]: ...
    def applier_activity(self, name: str) -> ApplierActivity: ...
    def end_session(self, name: str, session: int) -> str: ...
    def rotate_binlog(self, name: str) -> None: ...

    def repoint_replicas(
        self,
        states: Sequence[ServerState],
        target: Member,
        *,
        acknowledge: bool,
        errant: Callable[[GtidSet], GtidSet] = ...,
    ) -> dict[str, Optional[HaError]]: ...

    def fetch_backlog(
        self, states: Sequence[ServerState], target: Member, gtids: GtidSet, errant: Callable[[GtidSet], GtidSet]
    ) -> None: ...

    def repoint_unless_ahead(
        self, states: Sequence[ServerState], target: Member, primary: ServerState
    ) -> dict[str, Optional[HaError]]: ...

    def fetch_from(self, state: ServerState, source: Member) -> Optional[HaError]: ...
    def connected(self, names: Sequence[str], enough: Optional[int] = None) -> dict[str, Optional[HaError]]: ...
    def wait_for_clients(self, name: str, k: int) -> None: ...
    def leave_source(self, state: ServerState, others: Sequence[Member] = ()) -> None: ...
    def enable_semi_sync(self, name: str, k: int) -> int: ...
    def fence(self, name: str) -> list[str]: ...
    def disable_semi_sync(self, name: str, *, applier_may_wait: bool = False) -> None: ...
    def open_writes(self, name: str) -> None: ...
    def connect_ahead(self, name: str) -> None: ...
    def close_writes(self, name: str, budget: float) -> None: ...
    def tell_flow_control(self, name: str, request: str) -> None: ...
    def block_xa(self, name: str, budget: float) -> bool: ...
    def end_xa_sessions(self) -> list[int]: ...
    def executed(self, name: str) -> GtidSet: ...
    def write_term(self, name: str, row: TermRow, wait: float) -> None: ...
    def dump_threads(self, name: str) -> Sequence[DumpThread]: ...
    def skipped_transactions(self, name: str) -> Sequence[Skip]: ...
    def write_heartbeat(self, name: str, term: int) -> None: ...
    def locked_accounts(self, name: str, replicas: Sequence[ServerState]) -> dict[str, str]: ...
    def events_are_recorded(self, name: str) -> bool: ...
    def enable_events(self, name: str) -> tuple[list[str], list[str]]: ...


@dataclasses.dataclass(frozen=True)
class CarriedSemiSyncState:
    """The old primary's last reported semi-sync state (``testimony``), as an earlier run read it.

    It vouches for the GTIDs in ``received``, and for nothing that was received later. ``promoted``: the UUIDs of
    the servers whose proven promotion began with these GTIDs, and so may have deleted their relay logs.
    """

    testimony: SemiSyncReport
    received: GtidSet
    revision: int
    old_primary_uuid: str
    promoted: tuple[str, ...] = ()

    def if_applicable(self, start: Start, elected: ServerState) -> Optional[SemiSyncReport]:
        same = self.revision == start.term.revision and self.old_primary_uuid == start.old_primary_uuid
        covered = elected.received.of([start.old_primary_uuid]) <= self.received
        return self.testimony if same and covered and self.testimony.heartbeat else None

    def vouches_for(self, start: Start, elected: ServerState) -> tuple[str, ...]:
        """Return ``promoted`` if the elected server has exactly what the old primary had sent by then."""
        return self.promoted if self.if_applicable(start, elected) and self.received <= elected.received else ()


class Run:
    """One failover or switchover run on one cluster.

    ``frozen``: members whose receivers are stopped; they are started again if this run is refused.
    ``carried``: the old primary's last reported semi-sync state, carried over from an earlier run.
    ``repointed``: the members that an abandoned promotion may have re-pointed; None without its journal.
    """

    def __init__(
        self, effects: Effects, members: Sequence[Member], request: Request, journal: Journal, acknowledgement: str
    ) -> None:
        self.effects = effects
        self.members = tuple(members)
        self.request = request
        self.journal = journal
        self.report = Report(journal.run_id, request.mode)
        self.frozen: list[str] = []
        self.lease_ends = 0.0
        """By ``effects.clock``, when no client can read from the old primary any more."""
        self.carried: Optional[CarriedSemiSyncState] = None
        self.repointed: Optional[Sequence[str]] = None
        self._former_sources: dict[str, tuple[ServerState, Member]] = {}
        self._acknowledgement = acknowledgement
        self._began = 0.0

    def begin(self) -> None:
        self._began = self.effects.clock()
        self.report.started_at = self.effects.wall()

    @contextmanager
    def phase(self, name: str) -> Iterator[None]:
        """Time a phase, and pass the fault injection points before and after it."""
        reach(f"{name}:before")
        began = self.effects.clock()
        try:
            yield
        finally:
            self.report.phases.append(
                {
                    "name": name,
                    "start_ms": round((began - self._began) * 1000, 1),
                    "duration_ms": round((self.effects.clock() - began) * 1000, 1),
                }
            )
        reach(f"{name}:after")

    def poll(self) -> tuple[Observation, Diagnosis]:
        if self.request.mode == EMERGENCY:
            observation = read_replicas.observe_without_read_replicas(self.effects, self.members, self.request.primary)
        else:
            observation = self.effects.observe()
        known = {m.name for m in self.members}
        witnesses = [m for m in observation.term.witnesses if m.name not in known] if observation.term else []
        if witnesses:
            self.members += tuple(dataclasses.replace(m, acknowledges=True) for m in witnesses)
            self.effects.add_members(self.members)
            return self.poll()
        diagnosis = diagnose(observation, acknowledgement=self._acknowledgement)
        if not self.report.topology_before:
            self.report.topology_before = {name: s.verdict for name, s in diagnosis.servers.items()}
        return observation, diagnosis

    def member(self, name: str) -> Member:
        return next(m for m in self.members if m.name == name)

    def carry(self, carried: CarriedSemiSyncState) -> None:
        """Keep the old primary's last reported semi-sync state, and journal it: this run may die too."""
        earlier = self.carried
        if earlier and (earlier.revision, earlier.received) == (carried.revision, carried.received):
            carried = dataclasses.replace(carried, promoted=tuple(sorted({*earlier.promoted, *carried.promoted})))
        self.carried = carried
        self.journal.write(
            TESTIMONY,
            testimony=semi_sync_report_as_result(carried.testimony),
            received=str(carried.received),
            revision=carried.revision,
            old_primary_uuid=carried.old_primary_uuid,
            promoted=list(carried.promoted),
        )

    def record_catch_up(self, state: ServerState, donor: str, source: Member) -> None:
        """Journal that this replica leaves its source, so that it is re-pointed back if nothing is promoted."""
        _state, first_source = self._former_sources.setdefault(state.name, (state, source))
        self.journal.write(CATCH_UP, member=state.name, donor=donor, source=dataclasses.asdict(first_source))

    # --- refusing ----------------------------------------------------------------------------------------------------
    def refuse(self, refusal: Refusal) -> NoReturn:
        """Restart the stopped receivers, end the failover journal and raise the refusal.

        :raises Refused: always.
        """
        if self.frozen:
            self.restart_receivers()
        if self.journal.begun:
            self.journal.write(END, how="refused", reasons=[r.as_result() for r in refusal.reasons])
        raise Refused(refusal, self.report)

    def restart_receivers(self) -> None:
        """Start the stopped receivers again, including those that were only connecting. Nothing was promoted."""
        outcome = self.effects.start_receivers([name for name in self.frozen if name not in self._former_sources])
        for state, source in self._former_sources.values():
            outcome.update(self.effects.repoint_replicas([state], source, acknowledge=True))
        self._former_sources = {}
        for name, error in outcome.items():
            if error:
                self.report.notes.append(f"{name}: cannot restart the receiver: {error.message}")
        self.frozen = []

    # --- steps common to all promotions ------------------------------------------------------------------------------
    def unblock_appliers(self, replicas: Iterable[ServerState]) -> None:
        """Disable source-side semi-sync on replicas that have it enabled by a configuration file or SET PERSIST.

        Such a replica applies nothing: each transaction waits for acknowledgements that no server sends.
        """
        for state in replicas:
            if state.semi_sync.source_enabled and state.receiver and not state.writable:
                try:
                    self.effects.disable_semi_sync(state.name, applier_may_wait=True)
                except HaError as error:
                    self.report.notes.append(error.message)

    def disable_semi_sync(self, servers: Iterable[ServerState]) -> None:
        """Disable source-side semi-sync where it is enabled, before these servers become replicas."""
        for server in servers:
            if server.semi_sync.source_enabled:
                self.effects.disable_semi_sync(server.name)

    def wait_applied(self, name: str, gtids: GtidSet, between: Optional[Callable[[], object]] = None) -> str:
        """Wait while the applier makes progress. Return why it cannot apply the GTIDs, or "" on success."""
        urgent = self.request.mode == EMERGENCY
        waiting = ApplierWait(self.effects, self.request.stall_timeout, urgent, self.report.notes.append, between)
        return waiting.wait(name, gtids)

    def next_term(
        self,
        start: Start,
        elected: Elected,
        following: Sequence[str],
        states: Mapping[str, ServerState],
        proof: str,
        repointed: Sequence[str] = (),
        accepted_by: str = "",
    ) -> NextTerm | Refusal:
        return plan.next_term(
            start,
            elected.name,
            elected.server_uuid,
            following,
            self.members,
            {name: state.server_uuid for name, state in states.items()},
            self.request,
            proof=proof,
            run_id=self.journal.run_id,
            inherited=elected.received,
            repointed=repointed,
            accepted_by=accepted_by,
        )

    def write_promotion(self, start: Start, elected: Elected, proof: Proof, row: TermRow) -> None:
        """Journal the promotion and its proof. This is the point of no return: a later run rolls forward from it."""
        self.journal.write(
            "promote",
            elected=elected.name,
            elected_uuid=elected.server_uuid,
            received=str(elected.received),
            start=dataclasses.asdict(start),
            registered=[member.name for member in row.acknowledgers],
            zero_loss=proof.zero_loss,
            proof=proof.as_result(),
            accepted_by=self.report.accepted_by,
        )

    def begin_term(self, primary: str, row: TermRow) -> None:
        """Make the new primary writable, and commit its membership record."""
        with self.phase("open"):
            self.effects.keep_locks()
            self.effects.open_writes(primary)
        with self.phase("term"):
            self.effects.write_term(primary, row, self.request.stall_timeout)
        self.report.changed = True
        self.report.promoted_at = self.effects.wall()
        self.report.record_primary(primary, row)

    def verify(self, new_primary: str, row: TermRow) -> Report:
        """Enable events, verify the resulting topology and re-point the read replicas. This ends the run."""
        with self.phase("verify"):
            self.report.events, failures = self.effects.enable_events(new_primary)
            self.report.notes += failures
            # The clients that have waited can keep the new primary from answering in time.
            observation = self.effects.observe()
            for _attempt in range(_FINAL_POLLS - 1):
                if new_primary in observation.states:
                    break
                observation = self.effects.observe()
            after = diagnose(observation, acknowledgement=row.acknowledgement)
            self.report.topology_after = {name: s.verdict for name, s in after.servers.items()}
            if after.primary != new_primary or after.servers[new_primary].verdict != verdicts.PRIMARY:
                raise HaError(
                    "not_primary_after_all",
                    f"{new_primary} was promoted, but its state is now {after.servers[new_primary].verdict}",
                    evidence={"verdict": after.verdict, "reasons": list(after.reasons)},
                    next_step="Run the same failover or switchover again.",
                )
            self.report.errant.update({name: str(gtids) for name, gtids in after.errant.items()})
        names = read_replicas.in_service(self.members, row)
        if names:
            with self.phase("read_replicas"):
                self._repoint_read_replicas(names, observation, new_primary, row)
        self.journal.write(END, how="promoted", report=self.report.as_result())
        return self.report

    def _repoint_read_replicas(
        self, names: Sequence[str], observation: Observation, new_primary: str, row: TermRow
    ) -> None:
        changed = read_replicas.repoint(self.effects, names, observation, new_primary, self.report)
        if changed:
            now = dataclasses.replace(
                observation, answers={**observation.answers, **self.effects.observe(changed).answers}
            )
            after = diagnose(now, acknowledgement=row.acknowledgement)
            self.report.topology_after.update({name: after.servers[name].verdict for name in changed})


def require_k_replicas(elected: Elected, row: TermRow, outcome: Mapping[str, Optional[HaError]]) -> None:
    """Check that at least k semi-sync replicas replicate from the elected server.

    :raises HaError: ``too_few_followers``, with the error of each replica that does not.
    """
    failures = {name: error.message for name, error in outcome.items() if error}
    refusal = plan.check_enough_replicas(elected, row, [name for name in outcome if name not in failures], failures)
    if refusal:
        raise refusal.as_error()
