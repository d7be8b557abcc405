# SPDX-License-Identifier: BSD-2-Clause
"""Builds the responses of ``api.Api`` from the manager's state. Pure."""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional, Sequence

from ..advice.steps import Advice
from ..server import host_report
from ..server.state import Member, Observation, TermRow
from ..topology import standby
from . import readiness, stall_status
from .config import ClusterConfig
from .failover_dry_run import simulate_failover
from .full_check import FullCheck
from .policy import Decision, Hold, Pause, cooldown
from .sample import Sample
from .verdict import BUSY_MISSES
from .view import View

PRIMARY, REPLICA, NO_ROLE = "primary", "replica", "none"


def cluster_status(
    view: View,
    pause: Optional[Pause],
    last: Optional[Mapping[str, Any]],
    attempts: Any,
    now: float,
    monotonic: float,
    *,
    after_death: Optional[Decision] = None,
    survey: Optional[FullCheck] = None,
    backups: Optional[Mapping[str, Any]] = None,
    withdrawals: Sequence[Mapping[str, Any]] = (),
    risks: Sequence[str] = (),
    advice: Optional[Advice] = None,
) -> dict[str, Any]:
    """Build a cluster's entry of ``api.status()``. ``now`` (epoch) and ``monotonic`` are the same moment.

    :param after_death: what the policy would decide if the primary failed now.
    :param survey: the result of the last full check.
    :param backups: the backup host's response.
    :param withdrawals: the withdrawn proofs whose loss no operator has accepted yet.
    :param risks: the manager's own problems.
    :param advice: that for the current state, if it is known yet.
    """
    term = view.watched.term
    acting = view.decision.action
    stuck = readiness.stuck_members(view.watched, view.verdict.primary)
    doing = advice.activity if advice else {}
    errant = survey.errant if survey is not None else {}
    idle = readiness.stalled_appliers(view.watched, view.verdict.primary)
    return {
        "verdict": view.verdict.verdict,
        "reasons": [*view.verdict.reasons, *view.verdict.notes],
        "since": view.since,
        "action": acting,
        "held_by": list(view.decision.reasons) if acting in ("held", "waiting") else [],
        "primary": view.verdict.primary or None,
        "primary_uuid": term.primary_uuid if term else None,
        "term": term.term if term else None,
        "n": term.n if term else None,
        "k": term.k if term else None,
        "semi_sync_clients": _clients(view),
        "commit_delay_s": _commit_delay(view),
        "heartbeat_age_s": _heartbeat_age(view, monotonic),
        "paused": dataclasses.asdict(pause) if pause else None,
        "maintenance": _maintenance(view.config, now),
        "heard_by": view.verdict.evidence.get("heard_by"),
        "cooldown_until": cooldown(view.config.rules, attempts),
        "writes": _with_stall(_writes(view, survey), view, stall_status.describe(view, now, monotonic)),
        "failover": _failover(view, after_death, survey, [*risks, *stall_status.risks(view)]),
        "members": {
            m.name: {
                **_member(view, m.name, now, monotonic),
                "stuck": stuck.get(m.name, ""),
                "applies_nothing_s": idle.get(m.name),
                "doing": doing.get(m.name, ""),
                "errant": errant.get(m.name, ""),
                "unreplicated": survey.unreplicated.get(m.name, 0) if survey else None,
                **_witness(view, m, survey),
                **host_report.as_status(survey.hosts.get(m.name) if survey else None),
            }
            for m in view.config.members
        },
        "standby": _standby(view),
        "schema_damage": _schema_damage(view, survey),
        "withdrawn_proofs": list(withdrawals),
        "advice": advice.as_result() if advice else None,
        "last_recovery": last,
        "backups": backups,
        "layout": layout_options(view.config, term),
        "updated_at": view.updated_at,
    }


def _standby(view: View) -> Optional[dict[str, Any]]:
    """Return the status of the standby city, from each member's last sample.

    An unreachable replica counts with its last sample. An unreachable primary does not, so the RPO is then unknown.
    """
    marks = view.watched.marks.items()
    samples = [m.sample for name, m in marks if m.sample and (name != view.verdict.primary or m.misses <= BUSY_MISSES)]
    return standby.as_status(
        view.watched.term, {s.server_uuid: max(s.received_until, s.beat_written_at) for s in samples}
    )


def _schema_damage(view: View, survey: Optional[FullCheck]) -> list[str]:
    """Return the schema damage that the polls show, or else the damage that the last full check found.

    Only a full check can tell a dropped schema from a new cluster.
    """
    term = view.watched.term
    checked = survey.damage if survey and (term is None or term.revision == survey.revision) else ()
    return list(view.watched.damage.findings or checked)


def _witness(view: View, member: Member, survey: Optional[FullCheck]) -> dict[str, Any]:
    """Return whether the member is or has a witness, and what that stores. Only a full check reads a sidecar."""
    term, mark = view.watched.term, view.watched.marks.get(member.name)
    sidecar = term is not None and any(m.name == member.name and m.sidecar_port for m in term.members)
    polled = mark.answer.witness if mark and isinstance(mark.answer, Sample) else None
    tail = polled or (survey.tails.get(member.name) if survey else None)
    return {
        "witness": member.witness,
        "sidecar": sidecar,
        "witness_bytes": tail.size if tail else None,
        "witness_limit_bytes": tail.limit if tail else None,
    }


def layout_options(config: ClusterConfig, term: Optional[TermRow] = None) -> dict[str, Any]:
    """Return the layout planner's input. As in a failover, a restriction in the membership record applies too."""
    recorded = {m.name: m for m in term.members} if term else {}
    standbys = {m.name for m in term.standbys} if term else {m.name for m in config.members if m.standby}
    return {
        "managers": None,
        "round_trips": [],
        "acknowledgements": 0,
        **config.layout,
        "servers": [
            {
                "name": m.name,
                "host": m.host,
                "zone": m.zone,
                "city": m.city,
                "priority": m.priority,
                "acknowledges": m.acknowledges and (m.name in standbys or not recorded.get(m.name, m).read_replica),
                "replication_delay": m.replication_delay,
                "never_promote": m.never_promote or recorded.get(m.name, m).never_promote,
                **({"witness": True} if m.witness else {}),
                **({"standby": True} if m.name in standbys else {}),
            }
            for m in config.members
        ],
        "lower_k": config.lower_k,
        "other_city": config.other_city,
        "preferred_zone": config.preferred_zone,
        "never": list(config.never),
        "innodb_cluster": config.innodb_cluster,
    }


def _writes(view: View, survey: Optional[FullCheck]) -> dict[str, Any]:
    seen, term = view.outlook, view.watched.term
    if seen.writes == readiness.OPEN and survey and survey.outages and term and term.revision == survey.revision:
        # Two consecutive full checks found it, and nothing repairs it automatically: there is no reason to wait.
        since = survey.outage_since or survey.at
        unreachable = list(survey.outages)
        return {
            "state": readiness.CLOSED,
            "since": since,
            "wake_at": since,
            "large_transaction": "",
            "unreachable": unreachable,
        }
    late = seen.writes in (*readiness.UNAVAILABLE, readiness.UNSAFE)
    return {
        "state": seen.writes,
        "since": seen.since or None,
        "wake_at": seen.since + view.config.wake_after * seen.wake_after if late else None,
        "large_transaction": seen.large,
        "unreachable": [],
    }


def _with_stall(writes: Mapping[str, Any], view: View, stall: Optional[Mapping[str, Any]]) -> dict[str, Any]:
    """Return the write status with the write stall added.

    A total stall counts as an outage even while the heartbeat commits, or the manager cannot query the primary. If it
    can query no member at all, it knows nothing about writes, but needs an operator just as soon.
    """
    found, symptom = {**writes, "stall": stall}, view.stall.symptom
    if not (stall and symptom and symptom.total) or writes["state"] in readiness.UNAVAILABLE:
        return found
    if view.stall.cuts_clients_off:
        since = stall["since"]
        return {**found, "state": readiness.CLOSED, "since": since, "wake_at": since, "unreachable": [symptom.cause]}
    wake_at = stall["since"] + view.config.wake_after
    is_observed = any(readiness.is_reachable(view.watched, name) for name in view.watched.marks)
    state = readiness.WAITING if is_observed else readiness.UNKNOWN
    return {**found, "state": state, "since": stall["since"], "wake_at": wake_at}


def _failover(
    view: View, after_death: Optional[Decision], survey: Optional[FullCheck], risks: Sequence[str]
) -> dict[str, Any]:
    """Return the failover readiness from the current polls and the last full check."""
    obstacles = readiness.obstacles(view.watched, view.verdict, view.config.lower_k)
    term = view.watched.term
    known = survey if survey is not None and term is not None and survey.revision == term.revision else None
    found = known.current_reasons(view) if known is not None and not obstacles else ()
    sure = bool(obstacles or found) or (known is not None and bool(known.elected))
    return {
        "possible": not (obstacles or found) if sure else None,
        "obstacles": [*obstacles, *(reason.message for reason in found)],
        "held_by": list(after_death.reasons) if isinstance(after_death, Hold) else [],
        "risks": [*(known.risks if known is not None else ()), *risks],
        "looked_at": survey.at if survey is not None else None,
        **view.estimate.as_status(view.config.max_failover_lag),
    }


def _maintenance(config: ClusterConfig, now: float) -> Optional[dict[str, Any]]:
    for window in config.rules.maintenance:
        until = window.until(now)
        if until is not None:
            return {"reason": window.reason, "from": window.began(until), "until": until}
    return None


def _member(view: View, name: str, now: float, monotonic: float) -> dict[str, Any]:
    member = next(m for m in view.config.members if m.name == name)
    mark = view.watched.marks.get(name)
    sample = mark.sample if mark else None
    answer = mark.answer if mark else None
    unreachable = answer is None or not isinstance(answer, Sample)
    role = PRIMARY if name == view.verdict.primary else REPLICA if sample and sample.receiver else NO_ROLE
    message = getattr(answer, "message", "") if unreachable else (sample.error if sample else "")
    return {
        "address": f"{member.host}:{member.port}",
        "zone": member.zone,
        "city": member.city,
        "role": role,
        "answer": getattr(answer, "kind", "timed_out") if unreachable else "ok",
        "answered_at": now - (monotonic - sample.answered_at) if sample else None,
        "writable": sample.writable if sample and not unreachable else None,
        "receiver": sample.receiver if sample and not unreachable else "",
        "applier_stopped": bool(sample and not unreachable and sample.applier_stopped),
        "failed_transaction": sample.failed_transaction if sample and not unreachable else "",
        "source": _source(view, sample) if sample and not unreachable else "",
        "lag_s": readiness.lag_of(view.watched, view.verdict.primary, name) if not unreachable else None,
        "backlog_s": view.estimate.seconds.get(name),
        "read_replica": _is_read_replica(view, name),
        "replication_delay_s": readiness.delay_of(view.watched, name),
        "never_promote": member.never_promote or name in view.config.never,
        "acknowledges": _acknowledges(view, name, sample) if sample and not unreachable else None,
        "message": message,
        "out_of_service": _out_of_service(view, name, sample),
        "loose_since": view.outlook.loose.get(name),
        "returning": _returning(view, sample) if sample and not unreachable else False,
    }


def _returning(view: View, sample: Sample) -> bool:
    """Return whether the server is an old primary or new member, in service but not yet a semi-sync replica."""
    term = view.watched.term
    entry = next((m for m in term.members if m.server_uuid == sample.server_uuid), None) if term else None
    configured = any(m.name == sample.name and m.acknowledges for m in view.config.members)
    return entry is not None and configured and not (entry.acknowledges or entry.out or entry.read_replica)


def _is_read_replica(view: View, name: str) -> bool:
    term = view.watched.term
    return term is not None and name in {m.name for m in term.read_replicas}


def _out_of_service(view: View, name: str, sample: Optional[Sample]) -> str:
    """Return why the member is out of service, from the newest membership record; empty if it is in service."""
    term = view.watched.term
    if term is None:
        return ""
    uuid = sample.server_uuid if sample else next((m.server_uuid for m in term.members if m.name == name), "")
    return term.out_of_service.get(uuid, "")


def _source(view: View, sample: Sample) -> str:
    """Return the member name of the replication source, or else its server_uuid."""
    for name, mark in view.watched.marks.items():
        if sample.source_uuid and mark.sample and mark.sample.server_uuid == sample.source_uuid:
            return name
    return sample.source_uuid


def _acknowledges(view: View, name: str, sample: Sample) -> Optional[bool]:
    """Return whether the server is a registered and enabled semi-sync replica. None for the primary."""
    if view.watched.term is None or name == view.verdict.primary:
        return None
    registered = {m.server_uuid for m in view.watched.term.acknowledgers}
    return sample.server_uuid in registered and sample.replica_enabled


def _clients(view: View) -> Optional[int]:
    """Return the number of connected semi-sync replicas from the primary's newest response."""
    mark = view.watched.marks.get(view.verdict.primary)
    return mark.answer.clients if mark and isinstance(mark.answer, Sample) else None


def _commit_delay(view: View) -> Optional[float]:
    mark = view.watched.marks.get(view.verdict.primary)
    return mark.answer.commit_delay if mark and isinstance(mark.answer, Sample) else None


def _heartbeat_age(view: View, monotonic: float) -> Optional[float]:
    """Return the age of the newest heartbeat row on any member.

    The server's own clock measures it up to the response, and the manager's clock from there. On a tie the primary's
    response wins, because its clock wrote the row.
    """
    shown = [
        (mark.sample.beat, name == view.verdict.primary, mark.sample)
        for name, mark in view.watched.marks.items()
        if mark.sample is not None and mark.sample.beat_sequence >= 0
    ]
    if not shown:
        return None
    _beat, _is_primary, sample = max(shown, key=lambda each: each[:2])
    return round(max(sample.clock - sample.beat_written_at, 0.0) + max(monotonic - sample.answered_at, 0.0), 3)


# --- explaining ------------------------------------------------------------------------------------------------------
def explain(view: View, observation: Observation, held_by: Sequence[str]) -> dict[str, Any]:
    """Build the result of ``api.explain()`` from a fresh observation and the verdict of the last tick."""
    found = simulate_failover(view.config, observation, readiness.stuck_members(view.watched, view.verdict.primary))
    if not found.elected:
        would = "no replica would be promoted"
    elif held_by:
        would = "no automatic failover would start: " + "; ".join(held_by)
    else:
        would = "a semi-sync replica would be promoted"
    return {
        "cluster": view.config.name,
        "verdict": view.verdict.verdict,
        "reasons": [*view.verdict.reasons, *view.verdict.notes],
        "would": would,
        "expected_s": view.estimate.expected if found.elected else None,
        "plan": list(found.plan),
        "obstacles": [{"code": r.code, "message": r.message, "next_step": r.next_step} for r in found.reasons],
        "durability": list(found.durability),
    }
