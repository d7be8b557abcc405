# SPDX-License-Identifier: BSD-2-Clause
"""Rendering of an observation and its diagnosis as JSON values and as a short text summary. Pure."""

from __future__ import annotations

import dataclasses
import re
from typing import Any, Mapping, Optional

from ..server.state import NoAnswer, Observation, ServerState
from . import headlines, standby
from .diagnose import Diagnosis, ServerVerdict
from .durability import DurabilityStatement, format_term, missing_reserve

_SETTING_DIFFERS = re.compile(r"[^ ]+: [a-z_]+ is [^ ]+, not ")


def as_result(observation: Observation, diagnosis: Diagnosis) -> dict[str, Any]:
    """Build the return values of ``mysql_topology_info``."""
    return {
        "verdict": diagnosis.verdict,
        "reasons": list(diagnosis.reasons),
        "primary": diagnosis.primary,
        "primary_uuid": diagnosis.primary_uuid,
        "term": _term(diagnosis),
        "standby": _standby(observation),
        "durability": durability_as_result(diagnosis.durability),
        "servers": {name: _server(observation.answers[name], verdict) for name, verdict in diagnosis.servers.items()},
        "errant": {name: str(gtids) for name, gtids in diagnosis.errant.items()},
        "summary": summary(observation, diagnosis),
        "observed_at": observation.wall,
        "elapsed_ms": round(observation.elapsed * 1000, 1),
        "slowest_ms": round(
            max(((a.answered_at - a.asked_at) for a in observation.answers.values()), default=0.0) * 1000, 1
        ),
    }


def health(result: Mapping[str, Any]) -> dict[str, bool]:
    """Classify a result of ``mysql_topology_info``, for either topology."""
    verdict, reasons = result["verdict"], result["reasons"]
    serving = verdict in ("lossless", "lossless_at_risk", "group_ok", "group_ok_no_tolerance")
    redundant = verdict in ("lossless", "group_ok")
    findings = ("reasons",) if verdict == "group_ok" else ("routing_problems", "withdrawn_proofs")
    return {
        "serving": serving,
        "complete": serving and (verdict != "lossless_at_risk" or all(map(_SETTING_DIFFERS.match, reasons))),
        "redundant": redundant,
        "healthy": redundant and not any(result[each] for each in (*findings, "host_warnings")),
    }


def _standby(observation: Observation) -> Optional[dict[str, Any]]:
    def newest(state: ServerState) -> float:
        received = state.receiver.last_queued_committed_at if state.receiver else 0.0
        return max([received, *(beat.written_at for beat in state.heartbeats)])

    return standby.as_status(observation.term, {s.server_uuid: newest(s) for s in observation.states.values()})


def _term(diagnosis: Diagnosis) -> Optional[dict[str, Any]]:
    if diagnosis.term is None:
        return None
    values = dataclasses.asdict(diagnosis.term)
    values["n"] = diagnosis.term.n
    return values


def durability_as_result(statement: Optional[DurabilityStatement]) -> Optional[dict[str, Any]]:
    return dataclasses.asdict(statement) if statement else None


def _server(answer: Any, verdict: ServerVerdict) -> dict[str, Any]:
    common = {
        "verdict": verdict.verdict,
        "reasons": list(verdict.reasons),
        "answered": isinstance(answer, ServerState),
        "answer_ms": round((answer.answered_at - answer.asked_at) * 1000, 1),
    }
    if isinstance(answer, NoAnswer):
        return dict(common, kind=answer.kind, errno=answer.errno, error=answer.message, next_step=answer.next_step)
    return dict(
        common,
        server_uuid=answer.server_uuid,
        server_id=answer.server_id,
        version=answer.version,
        writable=answer.writable,
        read_only=answer.read_only,
        super_read_only=answer.super_read_only,
        offline_mode=answer.offline_mode,
        gtid_executed=str(answer.executed),
        gtid_purged=str(answer.purged),
        gtid_retrieved=str(answer.receiver.retrieved) if answer.receiver else "",
        unapplied=str(answer.unapplied),
        receiver=_receiver(answer),
        applier=dataclasses.asdict(answer.applier) if answer.applier else None,
        semi_sync=dataclasses.asdict(answer.semi_sync),
        lag_s=verdict.lag,
        read_replica=verdict.read_replica,
        errant=str(verdict.errant),
        drift=[dataclasses.asdict(d) for d in verdict.drift],
        uptime_s=answer.uptime,
        witness=_tail(answer),
        sidecar=_tail(answer.recorded_sidecar),
    )


def _tail(state: Optional[ServerState]) -> Optional[dict[str, Any]]:
    tail = state.witness if state else None
    return {"size": tail.size, "limit": tail.limit, "waits_for": list(tail.waits_for)} if tail else None


def _receiver(state: ServerState) -> Optional[dict[str, Any]]:
    if state.receiver is None:
        return None
    values = dataclasses.asdict(dataclasses.replace(state.receiver))
    values["retrieved"] = str(state.receiver.retrieved)
    return values


def summary(observation: Observation, diagnosis: Diagnosis) -> list[str]:
    """Return one line for the cluster, and one for each server, failure domain and reason."""
    term = diagnosis.term
    head = f"{diagnosis.verdict}: primary {diagnosis.primary or '(none)'}"
    if term:
        head += f", {format_term(term)}"
    headline = headlines.of_verdict(diagnosis.verdict, term.k if term else None)
    lines = [f"{head} ({headline})" if headline else head]
    width = max((len(name) for name in diagnosis.servers), default=0)
    for name, verdict in diagnosis.servers.items():
        lines.append(
            f"  {name:<{width}}  {verdict.verdict:<20} {_details(observation.answers[name], verdict)}".rstrip()
        )
    if diagnosis.durability:
        doubted = diagnosis.lossless_doubted
        survived = "survived once the findings below are fixed" if doubted else "survived without loss"
        for level in diagnosis.durability.levels:
            answer = survived if level.survived else f"NOT survived ({level.shortfall})"
            lines.append(f"  loss of the primary's {level.level}: {answer}")
    primary = observation.states.get(diagnosis.primary or "")
    if term and primary and (warning := missing_reserve(term.n, term.k, primary.semi_sync.clients)):
        lines.append(f"  {warning}")
    if city := _standby(observation):
        lines.append("  " + (standby.problem(city) or f"standby city {city['city']}: RPO {city['rpo_s']:.1f} s"))
    lines += [f"  ! {reason}" for reason in diagnosis.reasons]
    return lines


def _details(answer: Any, verdict: ServerVerdict) -> str:
    if isinstance(answer, NoAnswer):
        return "; ".join(verdict.reasons)
    parts = []
    semi = answer.semi_sync
    if answer.witness:
        parts.append("witness")
    if verdict.read_replica:
        parts.append("read replica")
    if answer.applier and answer.applier.delay:
        parts.append(f"delayed by {answer.applier.delay} s")
    if verdict.lag is not None:
        parts.append(f"lag {verdict.lag:.1f} s")
    if semi.source_enabled:
        parts.append(f"waits for {semi.wait_count} of {semi.clients} connected semi-sync replicas")
    if semi.replica_enabled and answer.receiver:
        how = " through its sidecar witness" if semi.by_sidecar else ""
        active = answer.receiver.state == "ON" and (semi.replica_active or not semi.by_sidecar)
        parts.append(f"acknowledges{how}" if active else "does not acknowledge")
    if answer.unapplied:
        parts.append(f"{len(answer.unapplied)} to apply")
    if verdict.drift:
        parts.append(f"{len(verdict.drift)} settings drifted")
    parts += verdict.reasons
    return "; ".join(parts)
