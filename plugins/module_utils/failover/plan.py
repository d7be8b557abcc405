# SPDX-License-Identifier: BSD-2-Clause
"""The failover planner: preconditions, which receivers to stop, the next membership record, and whether to promote.

Pure: it takes observations and returns a decision, or a ``Refusal`` with all its reasons. The new primary is chosen in
``election.py``. ``emergency.py``, ``switchover.py`` and ``resume.py`` execute the decisions and call the planner again
with the resulting state.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional, Sequence, Union

from ..gtid import EMPTY, GtidSet
from ..refusal import Reason, Refusal, is_operator_name, make_reason
from ..server.fitness import damaged_target
from ..server.state import (
    NOT_SUPPORTED,
    ON,
    REFUSED,
    Member,
    NoAnswer,
    Observation,
    ServerState,
    TermRow,
    database_servers,
)
from ..topology import diagnose as verdicts
from ..topology import durability, unreplicated
from ..topology.diagnose import Diagnosis
from ..topology.lineage import first_term_of_timeline, was_forced_since
from ..topology.proof import PROVEN, Proof, why_not_stopped
from ..topology.witnesses import sidecar_problem
from . import stalled_replicas

PLANNED, EMERGENCY = "planned", "emergency"
AUTO = "auto"
NEVER, TO_REMAINING = "never", "to_remaining"
REFUSE_FOR_WRITERS, WAIT_FOR_WRITERS, END_WRITERS = "refuse", "wait", "end"


@dataclasses.dataclass(frozen=True)
class Request:
    """The parameters of a failover or switchover. Durations are in seconds. The failover journal stores the fields.

    * ``primary``: a member's name, or ``auto``.
    * ``lower_k``: ``never`` refuses if fewer than k semi-sync replicas remain; ``to_remaining`` lowers k to their
      number and reports it.
    * ``accept_data_loss``: the name of the operator who accepts a promotion without a zero-loss proof; empty if none
      does.
    * ``block_budget``: how long a switchover may block writes.
    * ``switchover_timeout``: how long its target may take to catch up before that.
    * ``long_writers``: what it does about write transactions that are older than ``block_budget``.
    * ``warm_up_timeout``: how long its target may take to load the primary's cached indexes.
    * ``stall_timeout``: how long the applier of the elected server may make no progress.
    * ``never``: members that are promoted only when requested by name.
    * ``quiet``: received-heartbeat counts, by server_uuid, of the semi-sync replicas that the manager has already seen
      receive nothing from the primary for long enough. A replica whose count is unchanged is not watched again.
    * ``cut``: network partition. The primary may be reachable from this host, if fewer than k semi-sync replicas
      receive from it.
    * ``stay_in_city``: elect only a server in the old primary's city.
    * ``unreachable``: members that the manager has just failed to reach, and that are not waited for.
    * ``decided_by``: the operator who decided to continue in one city (``alone.py``).
    * ``committed``: the last ``gtid_executed`` that the manager saw on the primary. The elected server must have it.
    * ``replace_primary``: the primary to replace although it is alive. If another server serves as the primary by now,
      nothing is done. A switchover then assumes that the primary's clients are cut off.
    * ``unfit``: members that could not serve clients now. They are elected only if no other can be.
    * ``lease_wait``: how long the old primary may keep its clients once the receivers have stopped. The manager's own
      failovers have waited that long before they begin.
    """

    mode: str
    primary: str = AUTO
    accept_data_loss: str = ""
    lower_k: str = NEVER
    block_budget: float = 2.0
    stall_timeout: float = 10.0
    deadline: float = 1.5
    lock_wait: float = 0.0
    never: tuple[str, ...] = ()
    quiet: Mapping[str, int] = dataclasses.field(default_factory=dict)
    cut: bool = False
    stay_in_city: bool = False
    unreachable: tuple[str, ...] = ()
    decided_by: str = ""
    committed: str = ""
    switchover_timeout: float = 120.0
    replace_primary: str = ""
    unfit: tuple[str, ...] = ()
    long_writers: str = REFUSE_FOR_WRITERS
    warm_up_timeout: float = 30.0
    lease_wait: float = 0.0

    def replaces(self, primary: Optional[str]) -> bool:
        """Return whether this primary is to be replaced whatever its state."""
        return bool(primary) and primary == self.replace_primary


@dataclasses.dataclass(frozen=True)
class Start:
    """A failover that passed its preconditions. The failover journal stores the fields.

    * ``term``: the membership record in force.
    * ``acknowledgers``: the reachable registered semi-sync replicas.
    * ``needs_silence``: the replicas that still appear connected to the primary, and must be polled again to confirm
      that it is down.
    * ``cut``: the primary may be alive and reachable, so it is queried for the proof if necessary, and fenced.
    """

    mode: str
    old_primary: str
    old_primary_uuid: str
    term: TermRow
    acknowledgers: tuple[str, ...]
    required: int
    locks: int
    target: str = ""
    needs_silence: tuple[str, ...] = ()
    cut: bool = False


@dataclasses.dataclass(frozen=True)
class Elected:
    """The server chosen as the new primary, and why. ``received`` is all that the stopped replicas received.

    ``donor``: the replica from which it must first fetch what it lacks of that; empty if it lacks nothing.
    """

    name: str
    server_uuid: str
    received: GtidSet
    reasons: tuple[str, ...]
    donor: str = ""


@dataclasses.dataclass(frozen=True)
class NextTerm:
    """The membership record to write, and notes on what it changes besides the primary."""

    row: TermRow
    notes: tuple[str, ...]


def make_refusal(*reasons: Reason) -> Refusal:
    return Refusal(tuple(reasons))


def registered_names(term: TermRow, observation: Observation) -> dict[str, str]:
    """Return the server_uuid of each reachable registered semi-sync replica, by member name.

    One server can be reachable under two names (two addresses). Its receiver is stopped under both, and it counts once.
    """
    uuids = {m.server_uuid for m in term.acknowledgers}
    return {s.name: s.server_uuid for s in observation.states.values() if s.server_uuid in uuids}


def is_read_replica(member: Member, term: TermRow) -> bool:
    """Return whether the member is a read replica, on which no failover depends.

    The membership record does not count it as a semi-sync replica, and it is not meant to become one. For records from
    releases that did not store read replicas, the configuration decides.
    """
    entries = [m for m in term.members if m.name == member.name or (m.host, m.port) == (member.host, member.port)]
    if any(m.acknowledges or m.server_uuid == term.primary_uuid for m in entries):
        return False
    return bool(entries) and (not member.acknowledges or any(m.read_replica for m in entries))


def marked_never_promote(term: TermRow, members: Sequence[Member]) -> frozenset[str]:
    """Return the members that the caller or the membership record marks ``never_promote``, delayed or a witness.

    Both are consulted because the caller's list may be out of date.
    """
    return frozenset(m.name for m in (*members, *term.members) if m.promotion_obstacle)


def in_primary_city(term: TermRow, server_uuid: str) -> bool:
    """Return whether the membership record places the server in its primary's city."""
    cities = {m.server_uuid: m.city.strip().casefold() for m in term.members}
    return cities.get(server_uuid) == cities.get(term.primary_uuid)


def other_city_needs_approval(term: TermRow, candidates: Sequence[str]) -> Reason:
    city = next((m.city for m in term.members if m.server_uuid == term.primary_uuid), "")
    return make_reason(
        "other_city_needs_approval",
        f"no server in {city or 'the city of the primary'} can be promoted, and a failover to another city needs an"
        " operator (other_city: approve)",
        "To approve it, run the playbook lossless.mysql_ha.failover.",
        city=city,
        candidates=list(candidates),
    )


def check_preconditions(request: Request, observation: Observation, diagnosis: Diagnosis) -> Union[Start, Refusal]:
    """Check the preconditions of a failover or switchover. A refusal lists all reasons at once."""
    reasons = list(verdicts.group_replication_refusals(observation))
    names = [m.name for m in observation.members]
    if request.primary != AUTO and request.primary not in names:
        reasons.append(
            make_reason(
                "unknown_primary",
                f"{request.primary!r} is not a member of this cluster",
                "Name one of the members in primary (mysql_ha_primary in a playbook), or use auto.",
                members=names,
            )
        )
    reasons += _replace_primary_problems(request, names)
    if request.accept_data_loss and not is_operator_name(request.accept_data_loss):
        reasons.append(
            make_reason(
                "loss_accepted_by_nobody",
                f"accept_data_loss is {request.accept_data_loss!r}, which is not an operator's name",
                "Omit accept_data_loss (mysql_ha_accept_data_loss in a playbook), or set it to the name of the"
                " operator who accepts the data loss.",
            )
        )
    if diagnosis.verdict == verdicts.NO_ANSWER:
        # With no member reachable, a missing membership record is not a further reason.
        return Refusal((*reasons, _no_member_reachable(observation)))
    if diagnosis.verdict in _NEXT_BY_VERDICT:
        reasons.append(
            make_reason(
                f"topology_{diagnosis.verdict}",
                "; ".join(diagnosis.reasons) or diagnosis.verdict,
                _NEXT_BY_VERDICT[diagnosis.verdict],
                verdict=diagnosis.verdict,
            )
        )
    term = diagnosis.term
    if term is None:
        reasons.append(
            make_reason(
                "acknowledgers_unknown",
                "no reachable server has a membership record, so the semi-sync replicas are unknown",
                "Run the playbook lossless.mysql_ha.site while the primary is up. If the cluster was never deployed"
                " with it, fail over manually.",
                verdict=diagnosis.verdict,
            )
        )
        return Refusal(tuple(reasons))
    reachable = registered_names(term, observation)
    required = durability.freeze_required(term.n, term.k) if term.n and term.k else 1
    locks = _locks(request, term, reachable)
    never = {*request.never, *marked_never_promote(term, observation.members)}
    stalled = stalled_replicas.dispensable(
        [observation.states[n] for n in reachable], term, max(required, locks), never
    )
    reachable = {name: uuid for name, uuid in reachable.items() if name not in stalled or name == request.primary}
    check = _switchover_problems if request.mode == PLANNED else _emergency_problems
    # In an emergency an unsupported member must not leave the cluster without a primary: it acknowledges nothing.
    reasons += _unsupported_members(observation) if request.mode == PLANNED else []
    reasons += check(request, observation, diagnosis, term, reachable, max(required, locks))
    if reasons:
        return Refusal(tuple(reasons))
    connected = verdicts.connected_replicas(observation, diagnosis.primary_uuid) if request.mode == EMERGENCY else []
    connected = [name for name in connected if not _received_nothing(request, observation.states[name])]
    live = request.replaces(diagnosis.primary)
    if live or is_shutting_down(observation, diagnosis.primary or "", connected):
        connected = []
    return Start(
        mode=request.mode,
        old_primary=diagnosis.primary or "",
        old_primary_uuid=diagnosis.primary_uuid,
        term=term,
        acknowledgers=tuple(sorted(reachable)),
        required=required,
        locks=locks,
        needs_silence=tuple(connected),
        cut=request.mode == EMERGENCY and (live or observation.by_uuid(diagnosis.primary_uuid) is not None),
    )


def _replace_primary_problems(request: Request, names: Sequence[str]) -> list[Reason]:
    name = request.replace_primary
    if not name or (name in names and name != request.primary):
        return []
    why = "it is also named as the new primary" if name in names else "it is not a member of this cluster"
    hint = (
        "Name the current primary in replace_primary (mysql_ha_replace_primary in a playbook), and another in primary."
    )
    return [make_reason("unknown_primary", f"cannot replace {name!r}: {why}", hint, members=list(names))]


def replace_command(primary: Optional[str]) -> str:
    """Return how an operator replaces a primary in any state. No state of that primary causes a refusal."""
    return (
        "mysql-ha failover CLUSTER, or the playbook lossless.mysql_ha.failover with"
        f" -e mysql_ha_replace_primary={primary}"
    )


def ended_elsewhere(request: Request, begun: Sequence[int], diagnosis: Diagnosis) -> Optional[TermRow]:
    """Return the membership record in force if it shows that the interrupted runs have nothing left to do.

    The term counts promotions, so a term later than theirs shows, without any clock, that a server was promoted by them
    or after they began. That primary must be serving: if it has died since, or waits for acknowledgements that do not
    arrive, another failover is needed. After a cluster restore it may still be read-only.

    :param begun: the terms under which those runs started; 0 for a run that did not record it.
    :returns: None if a decision is still needed. That is always so for a named target and for a switchover.
    """
    term = diagnosis.term
    any_target = request.mode == EMERGENCY and request.primary == AUTO
    if not any_target or term is None or not begun or not all(0 < started_in < term.term for started_in in begun):
        return None
    primary = diagnosis.servers.get(diagnosis.primary or "")
    restored = max(begun) < first_term_of_timeline(term.term)
    expected = (verdicts.PRIMARY, verdicts.PRIMARY_READ_ONLY) if restored else (verdicts.PRIMARY,)
    serves = primary is not None and primary.verdict in expected and diagnosis.verdict != verdicts.BLOCKED
    return term if serves else None


def _locks(request: Request, term: TermRow, reachable: Mapping[str, str]) -> int:
    """Return how many semi-sync replicas to lock, so that no second run can lock enough of them.

    An operator who accepts data loss because replicas are missing accepts that risk too: the remaining ones are locked.
    """
    locks = min(durability.locks_required(term.n, term.k), term.n) if term.n and term.k else 1
    return min(locks, len(reachable)) if request.accept_data_loss else locks


def _unsupported_members(observation: Observation) -> list[Reason]:
    return [
        make_reason("connect_not_supported", a.message, f"{a.next_step} Or remove it from the members.", member=a.name)
        for a in observation.silent.values()
        if a.kind == NOT_SUPPORTED
    ]


def _no_member_reachable(observation: Observation) -> Reason:
    silent = observation.silent
    network_hint = "" if any(s.alive for s in silent.values()) else "Check the control host's own network first. "
    return make_reason(
        "topology_no_answer",
        "no member is reachable: " + "; ".join(s.message for s in silent.values()),
        f"{network_hint}{observation.next_step}",
        verdict=verdicts.NO_ANSWER,
        kinds={name: s.kind for name, s in silent.items()},
    )


def _received_nothing(request: Request, state: ServerState) -> bool:
    """Return whether the replica has received nothing since the manager's last poll, nor for a while before it.

    The manager's heartbeat count covers idle periods. Under load no heartbeats are sent, and the arrival time of the
    last transaction (on the replica's own clock) is used instead.
    """
    receiver = state.receiver
    if receiver is None or request.quiet.get(state.server_uuid) != receiver.heartbeats:
        return False
    return state.clock - receiver.last_queued_at >= _window((state,))


_NEXT_BY_VERDICT = {
    verdicts.FRESH: "Deploy replication first: run the playbook lossless.mysql_ha.site.",
    verdicts.NO_PRIMARY: "Determine manually which server was the primary, then run the replication role with it.",
    verdicts.SEVERAL_WRITABLE: "Compare their GTID sets, then set super_read_only=ON on all but the correct primary.",
}


def _switchover_problems(
    request: Request,
    observation: Observation,
    diagnosis: Diagnosis,
    term: TermRow,
    reachable: Mapping[str, str],
    required: int,
) -> list[Reason]:
    if diagnosis.verdict in _NEXT_BY_VERDICT:
        return []
    without_keeper = request.replaces(diagnosis.primary) and _lacks_only_heartbeat(observation, diagnosis, term)
    if diagnosis.verdict not in (verdicts.LOSSLESS, verdicts.LOSSLESS_AT_RISK) and not without_keeper:
        silent = observation.silent.get(diagnosis.primary or "")
        return [
            make_reason(
                f"not_lossless_{diagnosis.verdict}",
                f"a switchover requires a healthy cluster, but this one is {diagnosis.verdict}: "
                + "; ".join(diagnosis.reasons),
                f"{silent.next_step} The primary is running. To replace it anyway, run"
                f" {replace_command(diagnosis.primary)}."
                if silent is not None and silent.alive
                else "Repair it first with the playbook lossless.mysql_ha.site. If the primary is down or cannot"
                f" commit, use mode emergency: run {replace_command(diagnosis.primary)}.",
                verdict=diagnosis.verdict,
            )
        ]
    reasons = []
    if request.primary not in (AUTO, diagnosis.primary) and request.primary in observation.answers:
        reasons += switchover_target_problems(request.primary, observation, diagnosis, term, reachable)
    elif request.primary == AUTO and not any(
        not switchover_target_problems(name, observation, diagnosis, term, reachable) for name in reachable
    ):
        every = [
            reason
            for name in reachable
            for reason in switchover_target_problems(name, observation, diagnosis, term, reachable)
        ]
        reasons += every or [
            make_reason(
                "no_candidate", "no registered semi-sync replica is reachable", "Bring one back, then run again."
            )
        ]
    if len(set(reachable.values())) < required:
        reasons.append(_too_few_replicas(term, reachable, required, PLANNED))
    return reasons


def _lacks_only_heartbeat(observation: Observation, diagnosis: Diagnosis, term: TermRow) -> bool:
    """Return whether the cluster would be lossless with a fresh heartbeat, which a switchover's proof does not use."""
    primary = observation.by_uuid(diagnosis.primary_uuid)
    if primary is None or diagnosis.verdict != verdicts.LOSSLESS_UNCERTAIN or unreplicated.by_member(observation):
        return False
    fresh = tuple(dataclasses.replace(beat, written_at=primary.clock) for beat in primary.heartbeats)
    return not verdicts.uncertain(
        observation, dict(diagnosis.servers), dataclasses.replace(primary, heartbeats=fresh), term
    )


def switchover_target_problems(
    name: str, observation: Observation, diagnosis: Diagnosis, term: TermRow, reachable: Mapping[str, str]
) -> list[Reason]:
    """Return the reasons why this server cannot be the target of a switchover."""
    verdict = diagnosis.servers[name]
    if name not in reachable:
        silent = observation.silent.get(name)
        state = observation.states.get(name)
        out = state is not None and state.server_uuid in term.out_of_service
        read_replica = is_read_replica(observation.member(name), term)
        return [
            make_reason(
                "not_an_acknowledger",
                f"{name} is not a reachable registered semi-sync replica ({verdict.verdict})"
                + (f": {silent.message}" if silent else ""),
                f"{silent.next_step} Or choose another server."
                if silent
                else "Bring it back into service first (mysql_member, or mysql-ha member bring-back)."
                if out
                else "It is in the standby city. Run the playbook lossless.mysql_ha.move_city."
                if any(m.name == name for m in term.standbys)
                else "It is a read replica. Choose another server."
                if read_replica
                else "Register it with the playbook lossless.mysql_ha.site, then run again.",
                verdict=verdict.verdict,
                reasons=list(verdict.reasons),
            )
        ]
    if verdict.verdict != verdicts.REPLICA:
        return [
            make_reason(
                "target_not_healthy",
                f"{name} is {verdict.verdict}: {'; '.join(verdict.reasons)}",
                "Fix it, or choose another server.",
                verdict=verdict.verdict,
            )
        ]
    state = observation.states[name]
    if state.witness:
        return [_witness_named(name)]
    if state.fitness.damage:
        return [damaged_target(name, state.fitness)]
    gap = unreplicated.by_member(observation).get(name)
    if gap:
        message = f"{name} lacks {gap}, which is in none of the primary's binlogs"
        return [make_reason("unreplicated_transactions", message, f"{unreplicated.LOAD_THE_DUMP}.", gtids=str(gap))]
    if sidecar_problem(state):
        return [
            make_reason("target_not_healthy", f"{name}: {sidecar_problem(state)}", "Fix it, or choose another server.")
        ]
    if state.applier and state.applier.delay:
        return [
            make_reason(
                "target_delayed",
                f"{name} is a delayed replica (SOURCE_DELAY is {state.applier.delay} s)",
                "Choose another server.",
                delay=state.applier.delay,
            )
        ]
    if name in marked_never_promote(term, observation.members):
        return [
            make_reason(
                "never_promoted",
                f"{name} is marked never_promote",
                "Choose another server, or remove mysql_ha_never_promote and run the playbook lossless.mysql_ha.site.",
                member=name,
            )
        ]
    return []


def _witness_named(name: str) -> Reason:
    return make_reason(
        "never_promoted", f"{name} is a witness, which has no database", "Choose a database server.", member=name
    )


def _emergency_problems(
    request: Request,
    observation: Observation,
    diagnosis: Diagnosis,
    term: TermRow,
    reachable: Mapping[str, str],
    required: int,
) -> list[Reason]:
    reasons = []
    silent = observation.silent.get(diagnosis.primary or "")
    answers = diagnosis.verdict not in _NEXT_BY_VERDICT and observation.by_uuid(diagnosis.primary_uuid)
    live = request.replaces(diagnosis.primary)
    if answers and not request.cut and not live:
        reasons.append(
            make_reason(
                "primary_alive",
                f"{diagnosis.primary} is reachable ({diagnosis.verdict}): an emergency failover replaces a live primary"
                " only if it is named",
                "If it commits, use mode planned (playbook lossless.mysql_ha.switchover). Otherwise run"
                f" {replace_command(diagnosis.primary)}.",
                primary=diagnosis.primary,
                verdict=diagnosis.verdict,
            )
        )
    elif silent is not None and silent.alive and not live:
        reasons.append(
            make_reason(
                "primary_alive_no_login",
                f"{diagnosis.primary} is reachable but refuses the login: {silent.message}",
                f"{silent.next_step} The primary is running. To replace it anyway, run"
                f" {replace_command(diagnosis.primary)}.",
                primary=diagnosis.primary,
                kind=silent.kind,
                errno=silent.errno,
            )
        )
    if request.primary not in (AUTO, *reachable) and request.primary in observation.answers:
        reasons.append(
            make_reason(
                "not_an_acknowledger",
                f"{request.primary} is not a reachable registered semi-sync replica"
                f" ({diagnosis.servers[request.primary].verdict})",
                "Set primary (mysql_ha_primary in a playbook) to auto, or to a reachable semi-sync replica.",
                answering=sorted(reachable),
            )
        )
    if len(set(reachable.values())) < required and not request.accept_data_loss:
        reasons.append(_too_few_replicas(term, reachable, required, EMERGENCY))
    if request.stay_in_city and reachable and not any(in_primary_city(term, uuid) for uuid in reachable.values()):
        reasons.append(other_city_needs_approval(term, sorted(reachable)))
    if request.primary in reachable and observation.states[request.primary].witness:
        reasons.append(_witness_named(request.primary))
    if not reachable.keys() & observation.database_servers:
        reasons.append(
            make_reason(
                "no_candidate",
                "no registered semi-sync replica is reachable" + (", except witnesses" if reachable else ""),
                "Check the control host's own network, or bring a semi-sync replica back. If they are lost, see"
                " docs/standby.md.",
                registered=[m.name for m in term.acknowledgers],
            )
        )
    return reasons


def _too_few_replicas(term: TermRow, reachable: Mapping[str, str], required: int, mode: str) -> Reason:
    otherwise = (
        "accept possible data loss by setting accept_data_loss (mysql_ha_accept_data_loss in a playbook) to your name"
    )
    if mode == PLANNED:
        otherwise = "take it out of service first: mysql-ha member take-out CLUSTER MEMBER"
    absent = [m.name for m in term.acknowledgers if m.server_uuid not in reachable.values()]
    return make_reason(
        "too_few_acknowledgers",
        f"{len(set(reachable.values()))} of {term.n} registered semi-sync replicas are reachable; with k={term.k},"
        f" {required} must be stopped and locked so that no acknowledged transaction is lost, the old primary cannot"
        " acknowledge any more commits, and no second run can promote another server",
        f"Bring back {' or '.join(absent)}, or {otherwise}.",
        n=term.n,
        k=term.k,
        required=required,
        answering=sorted(reachable),
        absent=absent,
    )


def is_shutting_down(observation: Observation, primary: str, connected: Sequence[str]) -> bool:
    """Return whether a primary that refuses connections is shutting down: replicas are connected but get no commits.

    mysqld closes its port first, then disconnects its clients, and its replicas last. A firewall that rejects
    connections looks the same, except that the keeper's two commits per second keep arriving. Where no keeper runs,
    either the last commit is older than the limit, or the proof later fails for lack of a reported semi-sync state.
    Times are compared on each replica's own clock.
    """
    answer = observation.answers.get(primary)
    if not isinstance(answer, NoAnswer) or answer.kind != REFUSED:
        return False
    receivers = [(state, state.receiver) for name in connected if (state := observation.states.get(name)) is not None]
    return bool(receivers) and all(
        receiver is not None and _window((state,)) <= state.clock - receiver.last_queued_at <= LONGEST_SHUTDOWN
        for state, receiver in receivers
    )


LONGEST_SHUTDOWN = 12.0
"""Seconds for which replicas may stay connected to a mysqld that is shutting down: it allows clients 8, the rest 2."""


def check_primary_down(start: Start, before: Observation, after: Observation) -> Optional[Refusal]:
    """Compare two polls, and refuse if a replica received something from the primary, which is then alive.

    Return None if nothing was received: the receivers only appear connected, because a hung host closes no connections.
    """
    still_receiving = verdicts.progressed(before, after, start.old_primary_uuid)
    if start.cut:
        acknowledging = [name for name in still_receiving if name in start.acknowledgers]
        return _not_partitioned(start, acknowledging) if len(acknowledging) >= start.term.k else None
    primary_state = after.by_uuid(start.old_primary_uuid)
    if not still_receiving and primary_state is None:
        return None
    return make_refusal(
        make_reason(
            "primary_alive_elsewhere",
            f"{start.old_primary} is unreachable from this host, but alive according to"
            f" {', '.join(still_receiving) or 'a second check'}",
            "Check the network between the control host and the primary. Nothing was changed. If clients cannot"
            f" commit, run {replace_command(start.old_primary)}.",
            heard_by=still_receiving,
        )
    )


def _not_partitioned(start: Start, still_receiving: Sequence[str]) -> Refusal:
    return make_refusal(
        make_reason(
            "replication_not_cut",
            f"{start.old_primary} is not partitioned: it replicates to {', '.join(still_receiving)} and waits for"
            f" {start.term.k}, so it can acknowledge commits",
            f"Nothing was changed. If writes on the primary still hang, run {replace_command(start.old_primary)}.",
            heard_by=list(still_receiving),
            k=start.term.k,
        )
    )


LONGEST_NET_TIMEOUT = 8.0
"""For so many seconds, a receiver may appear connected to a source that is lost."""


def may_hold_lease(start: Start, observation: Observation, lease_wait: float) -> bool:
    """Return whether clients may still be reading from the old primary when the receivers stop."""
    if verdicts.connected_replicas(observation, start.old_primary_uuid):
        return True
    answer = observation.answers.get(start.old_primary)
    if isinstance(answer, NoAnswer) and answer.kind == REFUSED:
        return False
    silences = (
        state.clock - max(state.receiver.last_heartbeat_at, state.receiver.last_queued_at)
        for state in observation.states.values()
        if state.receiver
    )
    return min(silences, default=0.0) < lease_wait + LONGEST_NET_TIMEOUT


def quiet_window(start: Start, observation: Observation) -> float:
    """Return the seconds without traffic that show a primary is down: more than two replication heartbeat periods."""
    return _window(tuple(observation.states.values()))


def _window(states: Sequence[ServerState]) -> float:
    periods = [s.receiver.heartbeat_period for s in states if s.receiver and s.receiver.heartbeat_period]
    return 2 * max(periods, default=1.0) + 0.2


def stopped_replicas(start: Start, observation: Observation) -> tuple[ServerState, ...]:
    """Return the registered semi-sync replicas that can no longer receive from or acknowledge to the old primary."""
    names = registered_names(start.term, observation)
    return tuple(
        state for name, state in sorted(observation.states.items()) if name in names and not why_not_stopped(state)
    )


def without_waiting_commits(observation: Observation, promoted: Optional[ServerState]) -> Observation:
    """Remove from the replicas' GTID sets what still waits for their acknowledgement on a partly promoted server.

    That server has those transactions in its binlog, but not yet in ``gtid_executed``, so it would seem to lack them.
    """
    if promoted is None or not promoted.writable:
        return observation

    def without(state: ServerState) -> ServerState:
        waiting = state.received.of([promoted.server_uuid]) - promoted.executed
        receiver = state.receiver and dataclasses.replace(state.receiver, retrieved=state.receiver.retrieved - waiting)
        sidecar = without(state.sidecar) if isinstance(state.sidecar, ServerState) else state.sidecar
        return dataclasses.replace(state, executed=state.executed - waiting, receiver=receiver, sidecar=sidecar)

    changed = {name: without(state) for name, state in observation.states.items()}
    return dataclasses.replace(observation, answers={**observation.answers, **changed})


def source_of(replica: ServerState, term: TermRow) -> Member:
    """Return the member that the replica is pointed to: the primary, or the server of an interrupted promotion.

    In the second case it must not go back to the primary, because that promotion may yet turn out to be complete.
    """
    sidecar = replica.recorded_sidecar
    receiver = sidecar.receiver if sidecar and sidecar.receiver else replica.receiver
    address = (receiver.source_host, receiver.source_port) if receiver else ("", 0)
    primary = next(m for m in term.members if m.server_uuid == term.primary_uuid)
    return next((m for m in database_servers(term.members) if m.listens_at(*address)), primary)


def possibly_repointed(
    start: Start,
    elected: Elected,
    frozen: Observation,
    old_primary: Optional[ServerState],
    journaled: Optional[Sequence[str]],
) -> list[str]:
    """Return the unreachable members that an earlier run may have made semi-sync replicas of the elected server.

    :param old_primary: None if it is unreachable.
    :param journaled: those that the run set out to re-point. Without its journal, the servers show how far it got.
    """
    replicas = [m.name for m in start.term.acknowledgers if m.name not in start.acknowledgers] + list(frozen.silent)
    with_old_primary = replicas if old_primary else [*replicas, start.old_primary]
    if journaled is not None:
        return [name for name in with_old_primary if name in journaled]
    semi_sync = frozen.states[elected.name].semi_sync
    if semi_sync.source_enabled:  # only after this step does a switchover demote the old primary
        return with_old_primary
    sources = {source_of(state, start.term).server_uuid for state in frozen.states.values()}
    return replicas if elected.server_uuid in sources or semi_sync.clients else []


def demoted_to(
    elected: Elected, state: ServerState, old_primary: Optional[ServerState], term: TermRow
) -> Optional[ServerState]:
    """Return the old primary if an interrupted switchover has made it a replica of the elected server, in ``state``."""
    if old_primary is None or old_primary.writable or source_of(old_primary, term).server_uuid != elected.server_uuid:
        return None
    return old_primary if old_primary.received <= elected.received | state.received else None


def still_fenced(start: Start, elected: Elected, observation: Observation) -> bool:
    """Return whether the old primary still cannot acknowledge commits.

    That holds if n - k + 1 of its semi-sync replicas have a stopped receiver, replicate from the elected server, or are
    the elected server.
    """
    names = registered_names(start.term, observation)
    repointed = {
        s.server_uuid
        for name, s in observation.states.items()
        if name in names and (s.follows(elected.server_uuid) or s.server_uuid == elected.server_uuid)
    }
    return len(repointed | {s.server_uuid for s in stopped_replicas(start, observation)}) >= start.required


def check_enough_stopped(start: Start, observation: Observation, request: Request) -> Optional[Refusal]:
    """Refuse unless n - k + 1 registered semi-sync replicas have a stopped receiver. List the others, with reasons."""
    servers = stopped_replicas(start, observation)
    count = len({s.server_uuid for s in servers})
    if count >= start.required or (servers and request.accept_data_loss):
        return None
    states = (observation.states[name] for name in start.acknowledgers if name in observation.states)
    sidecars = "".join(f"; {state.name}: {sidecar_problem(state)}" for state in states if sidecar_problem(state))
    return make_refusal(
        make_reason(
            "too_few_frozen",
            f"the receiver was stopped on {count} of {start.term.n} registered semi-sync replicas;"
            f" {start.required} are required{sidecars}",
            "Nothing was promoted and the receivers were restarted. Bring back one more semi-sync replica"
            + (" (on its host: systemctl start lossless-mysql-ha-witness)" if sidecars else "")
            + ", then run again.",
            held=[s.name for s in servers],
            not_held={
                name: why_not_stopped(observation.states[name]) if name in observation.states else "it is unreachable"
                for name in start.acknowledgers
                if name not in {s.name for s in servers}
            },
            required=start.required,
        )
    )


def next_term(
    start: Start,
    elected: str,
    elected_uuid: str,
    following: Sequence[str],
    members: Sequence[Member],
    uuids: Mapping[str, str],
    request: Request,
    *,
    proof: str,
    run_id: str,
    inherited: GtidSet = EMPTY,
    repointed: Sequence[str] = (),
    accepted_by: str = "",
) -> Union[NextTerm, Refusal]:
    """Build the new primary's membership record: its semi-sync replicas and k.

    :param following: the names of the servers that are re-pointed to the elected one and may acknowledge.
    :param uuids: server_uuid by name, for the reachable servers.
    :param inherited: the GTIDs that the elected server has when it is promoted.
    :param repointed: the unreachable members that an earlier run may have re-pointed to it. They could
        acknowledge, so they stay registered. They do not count towards k.
    :param accepted_by: the operator who accepts that the promotion is unproven.
    """
    old = {m.server_uuid: m for m in start.term.members}
    unreachable = [m.name for m in members if m.name in repointed and m.name not in following]
    rows = []
    for member in members:
        uuid = uuids.get(member.name) or next((m.server_uuid for m in start.term.members if m.name == member.name), "")
        if not uuid:
            continue
        acknowledges = member.name in (*following, *unreachable) or uuid == elected_uuid
        # A member that is out of service stays out: this run does not re-point it.
        out = old[uuid].out if uuid in old and not acknowledges else ""
        # Only convergence changes a member's role.
        role = old.get(uuid, member)
        rows.append(
            dataclasses.replace(
                member,
                server_uuid=uuid,
                acknowledges=acknowledges,
                out=out,
                replication_delay=role.replication_delay,
                never_promote=role.never_promote,
                sidecar_port=role.sidecar_port,
                sidecar_uuid=role.sidecar_uuid,
                standby=role.standby,
                read_replica=role.read_replica or is_read_replica(member, start.term),
            )
        )
    kept = {m.server_uuid for m in rows}
    rows += [dataclasses.replace(m, acknowledges=False) for uuid, m in old.items() if uuid not in kept]
    n = len([m for m in rows if m.acknowledges and m.server_uuid != elected_uuid and m.name not in unreachable])
    notes = [
        f"{name} was unreachable, but stays registered: an earlier run may have re-pointed it to {elected}"
        for name in unreachable
    ]
    k = start.term.k
    if n < k:
        if request.lower_k != TO_REMAINING or not n:
            return make_refusal(
                make_reason(
                    "too_few_acknowledgers_left",
                    f"{elected} could not commit: it would have {n} semi-sync replicas and wait for {k}",
                    "Bring a semi-sync replica back. If at least one remains, you can instead set lower_k"
                    " (mysql_ha_lower_k in a playbook) to to_remaining. If none does, see the playbook"
                    " lossless.mysql_ha.last_server.",
                    n=n,
                    k=k,
                    following=list(following),
                )
            )
        notes.append(f"k lowered from {k} to {n} by policy lower_k={TO_REMAINING}")
        k = n
    decided = f", decided by {request.decided_by}" if request.decided_by else ""
    accepted = f"; data loss accepted by {accepted_by}" if accepted_by else ""
    row = TermRow(
        revision=start.term.revision + 1,
        term=start.term.term + 1,
        primary_uuid=elected_uuid,
        members=tuple(rows),
        k=k,
        wait_point="AFTER_SYNC",
        acknowledgement=start.term.acknowledgement,
        no_tx_base=0,  # the executor fills in the server's counter when it enables semi-sync
        proof=proof,
        run_id=run_id,
        reason=f"{start.mode}: {start.old_primary} to {elected}{decided}{accepted}"[:255],
        inherited=str(inherited),
    )
    return NextTerm(row, tuple(notes))


def check_enough_replicas(
    elected: Elected, row: TermRow, following: Sequence[str], failures: Mapping[str, str]
) -> Optional[Refusal]:
    """Refuse to make the elected server writable with fewer than k replicas: it could not acknowledge any commit.

    No rollback is needed: its replicas received no more than it did, and a later run starts by stopping the receivers.

    :param failures: why each other server does not replicate from it, by name.
    """
    if len(following) >= row.k:
        return None
    return make_refusal(
        make_reason(
            "too_few_followers",
            f"cannot promote {elected.name}: {len(following)} servers replicate from it, but it waits for {row.k}"
            + "".join(f"; {name}: {why}" for name, why in failures.items()),
            "Fix replication on those servers, then run again. The run resumes from the failover journal.",
            following=list(following),
            ill=dict(failures),
            k=row.k,
        )
    )


def check_not_superseded(term: TermRow, forced: Optional[Mapping[str, Any]]) -> Optional[Refusal]:
    """Refuse a failover among servers that have missed the forced promotion of this journal record."""
    primary = term.entry(forced["primary_uuid"]) if forced and was_forced_since(term.term, forced["term"]) else None
    if primary is None:
        return None
    message = f"{primary.name} was promoted by force, and may have transactions that no reachable server knows of"
    hint = (
        f"Bring {primary.name} back. If it is lost, run the playbook lossless.mysql_ha.last_server for another server."
    )
    return make_refusal(make_reason("term_superseded", message, hint, primary=primary.name))


def check_proof(proof: Proof, request: Request) -> Optional[Refusal]:
    """Refuse a promotion without a zero-loss proof, unless an operator accepted data loss by name."""
    if proof.zero_loss == PROVEN or request.accept_data_loss:
        return None
    return Refusal(
        tuple(Reason(item.code, item.message, {"claim": item.claim}, item.next_step) for item in proof.missing)
    )


def describe_plan(start: Start, observation: Observation) -> list[str]:
    """Describe the plan, for check mode and the report."""
    read_replicas = ", ".join(m.name for m in start.term.read_replicas if not m.out)
    return _promotion_sentences(start) + ([f"re-point the read replicas {read_replicas}"] if read_replicas else [])


def _promotion_sentences(start: Start) -> list[str]:
    replicas = ", ".join(start.acknowledgers)
    if start.mode == EMERGENCY:
        return [
            f"lock {start.locks} of the semi-sync replicas {replicas}",
            f"stop the receivers of {replicas}; at least {start.required} of {start.term.n} must stop",
            "elect a server, which first fetches anything that only another one received",
            "apply its relay log, then prove that no acknowledged transaction is missing",
            "re-point the other stopped replicas to it as semi-sync replicas",
            f"promote it in term {start.term.term + 1}: enable semi-sync, allow writes, write the membership record",
            "the keeper on the new primary takes over the VIP",
        ]
    return [
        f"lock {start.locks} of the semi-sync replicas {replicas}",
        f"re-point the other semi-sync replicas to {start.target}",
        f"block writes on {start.old_primary} within the time limit",
        f"wait until {start.target} has executed everything",
        f"promote {start.target} in term {start.term.term + 1}: enable semi-sync, allow writes, write the membership"
        " record",
        f"make {start.old_primary} a semi-sync replica of {start.target}",
        "the keeper on the new primary takes over the VIP",
    ]


def replicas_to_repoint_early(start: Start, observation: Observation, target: str) -> tuple[str, ...]:
    """Return the semi-sync replicas that may be re-pointed to the target before writes are blocked.

    k of the currently acknowledging replicas, including the target, must stay on the old primary so that its commits
    continue. A registered replica that is stopped does not count, and is re-pointed later.
    """
    attached = [name for name in start.acknowledgers if _attached(observation.states[name], start.old_primary_uuid)]
    # In a move between cities, the target's first commit should find its replicas nearby.
    side = {m.name: m.standby for m in start.term.members}
    others = sorted((name for name in attached if name != target), key=lambda name: side.get(name) != side.get(target))
    spare = len(attached) - start.term.k
    return tuple(others[: max(spare, 0)])


def _attached(state: ServerState, primary_uuid: str) -> bool:
    receiver = state.receiver
    return bool(
        state.semi_sync.replica_enabled and receiver and receiver.state == ON and receiver.source_uuid == primary_uuid
    )


def check_accounts(start: Start, locked: Mapping[str, str], ahead: Sequence[str]) -> Optional[Refusal]:
    """Refuse if the switchover needs one of the ``locked`` accounts, which are given by server.

    A rollback could not reconnect a server in ``ahead``. With fewer than k replicas, no unlock could commit.
    """
    replicas = {start.old_primary, *start.acknowledgers} - {start.target}
    if not locked or (locked.keys().isdisjoint(ahead) and len(replicas) - len(locked) >= start.term.k):
        return None
    message = f"{', '.join(locked)} cannot replicate from {start.target}. Locked accounts: {', '.join(locked.values())}"
    hint = f"On {start.old_primary}, run ALTER USER 'user'@'host' ACCOUNT UNLOCK for their rows in mysql.user."
    return make_refusal(make_reason("replication_account_locked", message, hint, accounts=list(locked.values())))


def describe_writers(writers: Sequence[Mapping[str, Any]]) -> str:
    def describe(each: Mapping[str, Any]) -> str:
        rows = "" if each.get("rows_modified") is None else f", {each['rows_modified']} rows changed"
        return f"{each.get('user')}@{each.get('host')} (session {each['thread']}, {each['seconds']} s{rows})"

    return ", ".join(map(describe, writers))


def check_long_transactions(start: Start, blockers: Sequence[Mapping[str, Any]]) -> Optional[Refusal]:
    """Refuse a switchover, before any change, if long transactions would delay blocking writes. List them."""
    if not blockers:
        return None
    return make_refusal(
        make_reason(
            "long_transactions",
            f"write transactions on {start.old_primary} have been open for longer than writes may be blocked:"
            f" {describe_writers(blockers)}",
            "Run again with -e mysql_ha_long_writers=wait (mysql-ha switchover --long-writers wait), or with end"
            " instead of wait to roll them back. If the primary cannot commit them, run"
            f" {replace_command(start.old_primary)}.",
            transactions=[dict(b) for b in blockers],
        )
    )
