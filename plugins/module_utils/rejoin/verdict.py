# SPDX-License-Identifier: BSD-2-Clause
"""Decide from the peers' responses whether a server that is starting after a crash is still the primary. Pure.

Every completed promotion is in a membership record held by at least two servers other than the old primary: the new
primary and one of its semi-sync replicas. So if all peers but one have responded, and none names another primary, there
is none. A failover may be just about to start, so this is trusted only after a delay: what crash recovery commits can
afterwards be removed only by a clone.
"""

from __future__ import annotations

import dataclasses
from typing import Optional, Union

from ..refusal import Reason
from ..server.state import OFF, Observation, ServerState, TermRow
from ..topology import reattachment


@dataclasses.dataclass(frozen=True)
class PeerTimeouts:
    """Timeouts in seconds. ``total``: until the server starts regardless. ``settle``: for a failover to show up."""

    total: float = 30.0
    settle: float = 3.0


@dataclasses.dataclass(frozen=True)
class PollAgain:
    """Poll again; ``why`` is the reason there is no verdict yet."""

    why: str


@dataclasses.dataclass(frozen=True)
class StillPrimary:
    """No other server was promoted. ``term`` is None if no server has a membership record: no guarantee applies yet."""

    term: Optional[TermRow]


@dataclasses.dataclass(frozen=True)
class Replica:
    """Another server is primary and is reachable."""

    term: TermRow
    primary: ServerState


@dataclasses.dataclass(frozen=True)
class Unknown:
    """The primary could not be determined before the timeout."""

    reason: Reason


Verdict = Union[PollAgain, StillPrimary, Replica, Unknown]

_RERUN_HINT = "Then run mysql_rejoin on this host (playbook lossless.mysql_ha.rejoin, -e mysql_ha_returning=NAME)."


def judge_peers(
    own_uuid: str,
    observation: Observation,
    *,
    waited: float,
    timeouts: PeerTimeouts,
    own_term: Optional[TermRow] = None,
) -> Verdict:
    """Evaluate the latest poll of the peers.

    :param observation: the other members, excluding this server.
    :param waited: seconds since the first poll.
    :param own_term: this server's newest membership record, which may be newer than those of the reachable peers.
    """
    term = newest_term(observation.term, own_term)
    states = observation.states
    if not observation.answers:
        return StillPrimary(None)  # it has no peers
    if term is not None and term.primary_uuid != own_uuid:
        primary = observation.by_uuid(term.primary_uuid)
        if primary is not None and (primary.term == term or _is_committing(own_uuid, term, primary, observation)):
            doubt = _doubt(own_uuid, term, primary, observation)
            if not doubt:
                return Replica(term, primary)
            return _or_unknown(
                "primary_in_doubt",
                f"cannot confirm that {primary.name} is the primary: {doubt}",
                f"Bring the other members back, and find out which server has the last commits. {_RERUN_HINT}",
                observation,
                waited,
                timeouts,
            )
        return _or_unknown(
            "successor_does_not_answer",
            f"the primary of term {term.term} is unreachable",
            f"Start it, or fail over. {_RERUN_HINT}",
            observation,
            waited,
            timeouts,
        )
    # A standby city that is lost must not delay the start. It takes no part in a failover.
    distant = {m.name for m in term.standbys if not m.acknowledges} & observation.silent.keys() if term else set()
    required = max(1, len(observation.answers) - len(distant) - 1)
    if len(states) < required:
        return _or_unknown(
            "too_few_peers_answer",
            f"{len(states)} of {len(observation.answers)} peers responded, {required} required"
            + "".join(f"; {answer.message}" for answer in observation.silent.values()),
            f"{observation.next_step} {_RERUN_HINT}",
            observation,
            waited,
            timeouts,
        )
    if term is not None and (signs := signs_of_failover(term, observation)):
        # They may also mean a replica under repair.
        return PollAgain(f"{signs}: a failover may be in progress") if waited < timeouts.total else StillPrimary(term)
    if term is not None and waited < timeouts.settle:
        return PollAgain("no other primary yet; a failover may be about to start")
    return StillPrimary(term)


def after_forced_promotion(
    found: Verdict, forced: int, observation: Observation, waited: float, timeouts: PeerTimeouts
) -> Verdict:
    """Overrule the verdict of peers that do not know of the forced term which this host has seen before."""
    if isinstance(found, (PollAgain, Unknown)):
        return found
    message = f"the primary of term {forced}, which was promoted by force, is unreachable"
    hint = f"Restore the link to it. {_RERUN_HINT} If it is lost too, run the playbook lossless.mysql_ha.last_server."
    return _or_unknown("successor_does_not_answer", message, hint, observation, waited, timeouts)


def signs_of_failover(term: TermRow, observation: Observation) -> str:
    """Describe what a failover from this record's primary may have done so far, or return an empty string.

    No receiver is stopped while a replica fetches from another member, nor between re-pointing and the next record.
    """
    read_replicas = {member.server_uuid for member in term.read_replicas}
    registered = {member.server_uuid for member in term.acknowledgers}
    states = sorted(observation.states.values(), key=lambda state: state.name)
    if stopped := [s.name for s in states if _was_stopped(s) and s.server_uuid not in read_replicas]:
        return f"receiver stopped on {', '.join(stopped)}"
    left = [s.name for s in states if s.server_uuid in registered and _has_another_source(s, term)]
    return f"source changed on {', '.join(left)}" if left else ""


def _has_another_source(state: ServerState, term: TermRow) -> bool:
    receiver = state.receiver
    if receiver is None or not receiver.source_host:
        return not state.witness
    others = (m for m in term.members if m.server_uuid != term.primary_uuid)
    source = receiver.source_host, receiver.source_port
    return any(m.listens_at(*source) or source == (m.host, m.sidecar_port) for m in others)


def _is_committing(own_uuid: str, record: TermRow, primary: ServerState, observation: Observation) -> bool:
    """Return whether the primary still waits for acknowledgements of this record, maybe from the rejoining server.

    The first record of a term counts only if it lists the rejoining server, as after a switchover, and its other
    replicas all show that the old primary has committed nothing since.
    """
    if not (primary.term and primary.is_next_record(record) and primary.semi_sync.wait_sessions):
        return False
    if primary.term.term == record.term:
        return True
    others = [observation.by_uuid(m.server_uuid) for m in record.acknowledgers if m.server_uuid != own_uuid]
    return len(others) < record.n and all(
        state and state.follows(primary.server_uuid) and not reattachment.of_other_primaries(state, record, primary)
        for state in others
    )


def _doubt(own_uuid: str, term: TermRow, primary: ServerState, observation: Observation) -> str:
    """Return why the primary of the newest record may not be the one that serves, or an empty string.

    Crash recovery can commit the record of a promotion that was never acknowledged. If the old primary has continued
    meanwhile, the replicas of that record have its later transactions, and those were acknowledged.
    """
    registered = {member.server_uuid for member in term.acknowledgers}
    for state in observation.states.values():
        later = reattachment.of_other_primaries(state, term, primary)
        if later and state.server_uuid in registered and not primary.writable:
            return f"it is read-only, and its semi-sync replica {state.name} has {later}, which it lacks"
    return reattachment.doubt(own_uuid, term, primary, observation.states.values(), locked=False)


def _was_stopped(state: ServerState) -> bool:
    """Return whether the receiver ran and was then stopped.

    A receiver that has received nothing since mysqld started was never started. After a power failure that is true on
    every replica and does not indicate a failover.
    """
    receiver = state.receiver
    return receiver is not None and receiver.state == OFF and bool(receiver.heartbeats or receiver.last_queued_at)


def newest_term(*rows: Optional[TermRow]) -> Optional[TermRow]:
    return max((row for row in rows if row), key=lambda row: (row.term, row.revision), default=None)


def _or_unknown(
    code: str, message: str, next_step: str, observation: Observation, waited: float, timeouts: PeerTimeouts
) -> Verdict:
    if waited < timeouts.total:
        return PollAgain(message)
    silent = {name: answer.message for name, answer in observation.silent.items()}
    return Unknown(
        Reason(
            code, f"{message} (waited {timeouts.total:g} s)", {"silent": silent, "waited": round(waited, 1)}, next_step
        )
    )
