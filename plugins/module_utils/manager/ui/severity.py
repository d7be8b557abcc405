# SPDX-License-Identifier: BSD-2-Clause
"""The severity and headline of each cluster, shared by the page, the CLI and the metrics.

Pure: it takes the mappings of ``api.py``. A missing key means unknown, like ``None``.
"""

from __future__ import annotations

import dataclasses
import shlex
from typing import Any, Iterable, Iterator, Mapping, Optional, Sequence

from ...advice.steps import REPAIR, WAIT
from ...coerce import mapping, real, sequence, utc
from ...topology import headlines, standby
from ...topology.durability import missing_reserve
from ...units import format_duration, format_milliseconds
from .. import readiness
from ..verdict import ALIVE_BUT_BLOCKED, DEAD, DEAD_OR_ISOLATED, WRITES_STALLED
from . import backup_status, lag_status
from .formatting import age, natural, sentences
from .member_status import (
    Fields,
    describe_replication_problems,
    disconnected_members,
    failed_candidates,
    is_reachable,
    members,
    out_of_service,
    stalled_appliers,
    unreachable_members,
    withdrawn_proofs,
)

ACTIONS = ("none", "waiting", "acting", "held")
OUTCOMES = ("running", "promoted", "refused", "failed", "yielded", "superseded", "would_act")
"""The outcomes of recoveries. A member operation can also end as ``done``."""

PERSON, ACTING, NOTICE, QUIET, WELL = "person", "acting", "notice", "quiet", "well"
LEVELS: Mapping[str, str] = {
    PERSON: "CRITICAL: action required",
    ACTING: "WARNING: in progress",
    NOTICE: "WARNING: needs attention",
    QUIET: "OK: paused or in maintenance",
    WELL: "OK: healthy",
}
"""The label of each level (the JSON value ``level``), most severe first. The first three need attention."""
_SEVERITIES: Mapping[str, str] = {PERSON: "CRITICAL", ACTING: "WARNING", NOTICE: "WARNING", QUIET: "OK", WELL: "OK"}
ATTENTION = (PERSON, ACTING, NOTICE)

_LOST = (DEAD, DEAD_OR_ISOLATED, *ALIVE_BUT_BLOCKED)
_VERDICT_TEXT: Mapping[str, str] = {
    "healthy": "healthy",
    "dead": headlines.PRIMARY_DEAD,
    "dead_or_isolated": headlines.PRIMARY_DEAD_OR_ISOLATED,
    "controller_cut": f"{headlines.PRIMARY_UNREACHABLE} from this manager",
    "replication_cut": "primary partitioned from its replicas",
    "disk_full": "primary's disk full",
    "writes_stalled": "clients cannot commit",
    "degraded": "degraded",
    "unknown": "unknown",
}
_STALL_TEXT: Mapping[str, str] = {
    "connections": "the primary refuses connections",
    "crawl": "the primary's disk is very slow",
    "damage": headlines.PRIMARY_DAMAGED,
}
_OUTCOMES: Mapping[str, str] = {
    "running": "in progress",
    "promoted": "promoted",
    "refused": "refused: no replica promoted",
    "failed": "failed before completion",
    "yielded": "left to another run",
    "superseded": "already completed by another manager",
    "would_act": "dry run: would have failed over",
}
_MANUAL_OPERATIONS: Mapping[str, str] = {
    "take_out": "taken out of service",
    "bring_back": "brought back into service",
    "repoint": "repointed to the primary",
    "start": "started",
    "stop": "stopped",
}
LONG_WRITERS = ("refuse", "wait", "end")
OPERATIONS: Mapping[str, str] = {operation.replace("_", "-"): operation for operation in _MANUAL_OPERATIONS}
"""Member operations: the name in routes and the CLI, mapped to the name in the API."""
_AUTOMATIC_OPERATIONS: Mapping[str, str] = {"reopen": "made writable again", "follow": "reconciled with the primary"}
"""Operations that only the manager starts."""
_DATA_LOSS = "data loss: zero-loss proof withdrawn"
STALE_AFTER_S = 10.0
"""Seconds after the last poll at which a cluster's status is flagged as stale."""


@dataclasses.dataclass(frozen=True)
class Assessment:
    """The severity of a cluster, and the reasons for it.

    ``level``: one of LEVELS. ``state``: the verdict as text. ``doing``: the manager's response, or what prevents the
    next failover. ``why``: sentences in addition to the verdict's reasons. ``next_step``: what to do, such as after an
    unsuccessful recovery. ``commands``: commands that an operator can run next. ``impact``: the effect on applications,
    if any.
    """

    level: str
    state: str
    doing: str = ""
    why: tuple[str, ...] = ()
    next_step: str = ""
    commands: tuple[str, ...] = ()
    impact: str = ""

    @property
    def headline(self) -> str:
        text = f"{self.state}, {self.doing}" if self.doing else self.state
        return f"{self.impact}: {text}" if self.impact else text

    @property
    def needs_attention(self) -> bool:
        return self.level in ATTENTION


def with_severity(level: Any, headline: str) -> str:
    """Prefix a headline with the severity of its level: OK, WARNING or CRITICAL."""
    return f"{_SEVERITIES.get(str(level), 'UNKNOWN')}: {headline}"


def verdict_text(verdict: Any) -> str:
    return _VERDICT_TEXT.get(str(verdict), str(verdict or "unknown"))


def outcome_text(outcome: Any) -> str:
    return _OUTCOMES.get(str(outcome), str(outcome or "unknown"))


def _any_member_reachable(cluster: Fields) -> bool:
    return any(is_reachable(mapping(member)) for member in mapping(cluster.get("members")).values())


def is_maintenance(recovery: Fields) -> bool:
    """Return whether a history entry is a member operation."""
    return recovery.get("trigger") == "maintenance"


def result_text(recovery: Fields) -> str:
    """Describe the result of a history entry in a few words."""
    outcome = str(recovery.get("outcome"))
    if recovery.get("withdrawal"):
        return "data loss: proof withdrawn" + (", given up" if mapping(recovery["withdrawal"]).get("given_up") else "")
    if not is_maintenance(recovery):
        return outcome_text(outcome)
    operation = str(recovery.get("operation"))
    done = {**_MANUAL_OPERATIONS, **_AUTOMATIC_OPERATIONS}.get(operation, operation)
    words = {
        "running": f"is being {done}",
        "done": f"already {done}" if recovery.get("changed") is False else done,
        "refused": f"not {done}: refused",
        "failed": f"not {done}: failed before completion",
    }
    return f"{recovery.get('member')} {words.get(outcome, outcome)}"


def request_text(recovery: Fields) -> str:
    """Describe why an operation was requested, and by whom."""
    by, reason = recovery.get("by"), recovery.get("reason")
    return f"{reason} ({by})" if reason else f"requested by {by}"


def assess(name: str, cluster: Fields, now: float) -> Assessment:
    """Assess one cluster, an entry of ``status()["clusters"]``."""
    if "group" in cluster:
        return _with_failed_appliers(_with_damage(_assess_group(name, cluster, now), cluster), cluster)
    recovery = mapping(cluster.get("last_recovery"))
    open_recovery = recovery if is_unacknowledged(recovery) else {}
    backup_problem = _backup_problem(cluster, now)
    level = _level(cluster, open_recovery, backup_problem, now)
    found = Assessment(
        level,
        _state(cluster),
        _action_text(cluster, level, backup_problem) or lag_status.headline(cluster, now),
        tuple(_why(cluster, open_recovery, level, backup_problem, now)),
        _next_step(cluster, backup_problem),
        _commands(name, cluster, open_recovery),
        _IMPACT.get(writes(cluster), ""),
    )
    found = _with_failed_appliers(_with_damage(found, cluster), cluster)
    found = _with_last_server(_with_standby(found, mapping(cluster.get("standby"))), cluster)
    return _with_data_loss(_with_schema_damage(found, cluster), withdrawn_proofs(cluster))


def _with_damage(found: Assessment, cluster: Fields) -> Assessment:
    """Never call a cluster with a damaged member healthy. The reasons name the member and the damage."""
    if _has_damaged_primary(cluster):
        damaged = headlines.PRIMARY_DAMAGED
    elif any(member.get("damage") for _name, member in members(cluster)):
        damaged = headlines.REPLICA_DAMAGED
    else:
        return found
    state = damaged if found.state in (headlines.HEALTHY, damaged) else f"{found.state}, {damaged}"
    return dataclasses.replace(found, level=NOTICE if found.level in (WELL, QUIET) else found.level, state=state)


def _with_failed_appliers(found: Assessment, cluster: Fields) -> Assessment:
    """Make it CRITICAL that no candidate can apply what it has received: the primary is the only usable copy."""
    failed = failed_candidates(cluster)
    if not failed:
        return found
    why = (*(f"{name} cannot apply {transaction}." for name, transaction in failed.items()), *found.why)
    if found.impact:
        return dataclasses.replace(found, level=PERSON, why=why)
    state = headlines.APPLIERS_FAILED
    state = state if found.state == headlines.HEALTHY else f"{found.state}, {state}"
    return dataclasses.replace(found, level=PERSON, state=state, why=why)


def _with_standby(found: Assessment, city: Fields) -> Assessment:
    if not city or not (problem := standby.problem(city)):
        return found
    level = NOTICE if found.level in (WELL, QUIET) else found.level
    why = [*found.why, f"{problem[0].upper()}{problem[1:]}."]
    return dataclasses.replace(found, level=level, why=tuple(why))


def _with_last_server(found: Assessment, cluster: Fields) -> Assessment:
    if cluster.get("k") != 0 or writes(cluster) != readiness.UNSAFE:
        return found
    return dataclasses.replace(found, state=headlines.RPO_SUSPENDED)


def _with_schema_damage(found: Assessment, cluster: Fields) -> Assessment:
    """Replace the symptoms of a damaged schema by their cause. A lost primary still comes first."""
    damage = sentences(cluster.get("schema_damage"))
    if not damage or cluster.get("verdict") in _LOST:
        return found
    why = tuple(f"{each}." for each in damage if each not in sentences(cluster.get("reasons")))
    state = "a dump or statement has damaged the cluster's own tables"
    return dataclasses.replace(found, level=PERSON, state=state, why=why)


def _with_data_loss(found: Assessment, withdrawals: Sequence[Fields]) -> Assessment:
    """Make a cluster with a withdrawn proof CRITICAL."""
    if not withdrawals:
        return found
    return dataclasses.replace(
        found,
        level=PERSON,
        state=_DATA_LOSS if found.state == "healthy" else f"{found.state}, {_DATA_LOSS}",
        why=(*(f"DATA LOSS: {each.get('message')}." for each in withdrawals), *found.why),
    )


def _assess_group(name: str, cluster: Fields, now: float) -> Assessment:
    """Assess an InnoDB Cluster. It elects and recovers by itself, so it is CRITICAL only if that takes too long."""
    wake_at = real(mapping(cluster.get("writes")).get("wake_at"))
    well = cluster.get("verdict") == "healthy" and not _is_stale(cluster, now)
    is_critical = (wake_at is not None and now >= wake_at) or _has_damaged_primary(cluster)
    level = WELL if well else PERSON if is_critical else NOTICE
    state = f"InnoDB Cluster {mapping(cluster['group']).get('status', 'not polled yet')}"
    election = mapping(cluster.get("last_recovery"))
    election = election if is_unacknowledged(election) else {}
    backups = _backup_problem(cluster, now) if well else None
    why = [recovery_line(election)] if election else []
    why += [f"Backups: {backups.headline}.", *backups.why] if backups else []
    why += lag_status.reasons(cluster, now)
    doing = "backups need attention" if backups else "election not acknowledged" if well and election else ""
    return Assessment(
        NOTICE if well and why else QUIET if well and cluster.get("paused") else level,
        f"{state}, paused" if cluster.get("paused") else state,
        doing or lag_status.headline(cluster, now),
        tuple(why),
        _next_step(cluster, backups),
        _commands(name, {"advice": cluster.get("advice")}, election),
        _IMPACT.get(writes(cluster), ""),
    )


def figures(cluster: Fields) -> tuple[tuple[str, Any], ...]:
    """Return the key figures shown next to the cluster's name."""
    if "group" in cluster:
        return (("failures tolerated", mapping(cluster["group"]).get("tolerates")), *lag_status.figures(cluster))
    city = mapping(cluster.get("standby"))
    rpo = [(f"RPO in {city.get('city')}", f"{city['rpo_s']:.1f} s")] if real(city.get("rpo_s")) is not None else []
    return (*((key, cluster.get(key)) for key in ("term", "n", "k")), *lag_status.figures(cluster), *rpo)


def writes(cluster: Fields) -> str:
    """Return the write state: ``open``, ``unsafe``, ``waiting``, ``closed`` or ``unknown``."""
    given = mapping(cluster.get("writes")).get("state")
    if given in readiness.WRITES:
        return str(given)
    return readiness.CLOSED if cluster.get("verdict") in _LOST else readiness.UNKNOWN


_IMPACT: Mapping[str, str] = {
    readiness.WAITING: headlines.WRITE_OUTAGE,
    readiness.CLOSED: headlines.WRITE_OUTAGE,
    readiness.UNSAFE: headlines.COMMITS_AT_RISK,
}


def _level(
    cluster: Fields, open_recovery: Fields, backup_problem: Optional[backup_status.BackupStatus], now: float
) -> str:
    """Return the level: first by write availability and outage duration, then by failover readiness."""
    verdict, action = str(cluster.get("verdict") or "unknown"), cluster.get("action")
    impacted = bool(_IMPACT.get(writes(cluster)))
    wake_at = real(mapping(cluster.get("writes")).get("wake_at"))
    if (impacted and cluster.get("k") == 0) or (wake_at is not None and now >= wake_at):
        return PERSON  # there is no automatic recovery, or it has not restored writes in time
    if is_acting(cluster):
        return ACTING
    if verdict in _LOST and open_recovery.get("outcome") in ("refused", "failed"):
        # The failover is retried, and a member that was just starting may be up by then.
        return ACTING if wake_at is not None and action == "waiting" else PERSON
    if action == "waiting" and verdict != "healthy":
        return ACTING
    if verdict in _LOST or _no_replica_receives(cluster) or _has_damaged_primary(cluster):
        return PERSON
    if impacted:
        return ACTING  # it may still resolve by itself, and is monitored until wake_at
    if verdict != "healthy" or _is_stale(cluster, now) or open_recovery:
        return NOTICE
    if is_held(cluster):
        return QUIET
    failover = mapping(cluster.get("failover"))
    out = out_of_service(cluster)
    if (
        unreachable_members(cluster)
        or disconnected_members(cluster)
        or stalled_appliers(cluster)
        or lag_status.headline(cluster, now)
        or failover.get("risks")
    ):
        return NOTICE
    if failover.get("possible") is False and not out:
        return NOTICE
    if backup_problem is not None:
        return NOTICE
    return QUIET if out or failover.get("held_by") else WELL


def _has_damaged_primary(cluster: Fields) -> bool:
    """Return whether a primary is damaged. The polls show that sooner, and only the full check shows it in a group."""
    primaries = (member for _name, member in members(cluster) if member.get("role") == "primary")
    return _stall(cluster).get("kind") == "damage" or any(member.get("damage") for member in primaries)


def _no_replica_receives(cluster: Fields) -> bool:
    return (
        cluster.get("verdict") == "controller_cut" and cluster.get("heard_by") == [] and _any_member_reachable(cluster)
    )


def _is_stale(cluster: Fields, now: float) -> bool:
    return (age(cluster.get("updated_at"), now) or 0.0) > STALE_AFTER_S


def _stall(cluster: Fields) -> Fields:
    return mapping(mapping(cluster.get("writes")).get("stall"))


def _state(cluster: Fields) -> str:
    """Describe the verdict, with the specific cause of ``degraded`` where it is known."""
    verdict = cluster.get("verdict")
    if stall := _STALL_TEXT.get(str(_stall(cluster).get("kind"))):
        return stall
    if verdict not in ("degraded", "healthy"):
        return verdict_text(verdict)
    if mapping(cluster.get("writes")).get("unreachable"):
        return "clients cannot reach the primary"
    if mapping(cluster.get("writes")).get("large_transaction"):
        return "commits wait for a large transaction"
    words = {
        readiness.WAITING: headlines.COMMITS_BLOCKED,
        readiness.CLOSED: headlines.NOT_WRITABLE,
        readiness.UNSAFE: headlines.NOT_WAITING,
        readiness.OPEN: "the keeper is not writing heartbeats" if verdict == "degraded" else "healthy",
    }
    return words.get(writes(cluster), verdict_text(verdict))


def _why(
    cluster: Fields, open_recovery: Fields, level: str, backup_problem: Optional[backup_status.BackupStatus], now: float
) -> Iterator[str]:
    if _is_stale(cluster, now):
        stale = format_duration(age(cluster.get("updated_at"), now), coarse=True)
        yield f"The manager has not polled this cluster for {stale}: this status may be stale."
    yield from _write_reasons(cluster, level, now)
    yield from _stall_reasons(cluster)
    if open_recovery:
        yield recovery_line(open_recovery)
        yield from sentences(open_recovery.get("refusal"))
        if writes(cluster) == readiness.OPEN and open_recovery.get("outcome") in ("refused", "failed"):
            yield "Writes are available again: no immediate action is needed."
    if _no_replica_receives(cluster) and level == PERSON:
        yield (
            "No reachable replica is receiving from the primary: it may be down, and too few replicas are reachable"
            " to fail over."
        )
    if level not in (WELL, QUIET) and str(cluster.get("verdict")) not in set(_LOST) - {WRITES_STALLED}:
        silent = unreachable_members(cluster)
        yield from [f"Unreachable: {', '.join(silent)}."] if silent else []
        yield from describe_replication_problems(cluster, now)
        yield from lag_status.reasons(cluster, now)
    out = out_of_service(cluster)
    yield from (f"{member} is out of service: {reason}." for member, reason in out.items())
    yield from _failover_reasons(cluster, bool(out))
    if backup_problem is not None:
        yield f"Backups: {backup_problem.headline}."
        yield from backup_problem.why


def _backup_problem(cluster: Fields, now: float) -> Optional[backup_status.BackupStatus]:
    """Return the backup status if it needs attention. While the primary is lost, backups can wait."""
    found = backup_status.assess_backups(cluster, now) if cluster.get("verdict") not in _LOST else None
    return found if found is not None and found.attention else None


def _write_reasons(cluster: Fields, level: str, now: float) -> Iterator[str]:
    """Yield when the write problem began, and when it escalates to CRITICAL."""
    found = mapping(cluster.get("writes"))
    wake_at = real(found.get("wake_at"))
    if wake_at is None or not _IMPACT.get(writes(cluster)):
        return
    if writes(cluster) == readiness.UNSAFE:
        yield "A crash can lose committed transactions: the primary waits for too few semi-sync acknowledgements."
    yield from (f"{cause}." for cause in sentences(found.get("unreachable")) if cause != _stall(cluster).get("cause"))
    large = found.get("large_transaction")
    if large:
        yield f"The semi-sync replicas are receiving transaction {large}; all commits wait until they have it."
    if level != PERSON:
        yield f"Since {utc(found.get('since'))}. This becomes CRITICAL if it lasts until {utc(wake_at)}."
        if writes(cluster) == readiness.CLOSED and cluster.get("verdict") not in _LOST:
            yield "A restarted primary becomes writable automatically once enough semi-sync replicas are connected."
    elif now >= wake_at:
        yield f"Since {utc(found.get('since'))}. It has not recovered automatically."


def _stall_reasons(cluster: Fields) -> Iterator[str]:
    """Yield whether the primary will be moved. The verdict's reasons have the cause."""
    stall = _stall(cluster)
    if not stall or cluster.get("verdict") in _LOST:
        return
    if stall.get("held_by"):
        yield f"The primary is not moved: {stall['held_by']}."
    elif stall.get("limit_s") is None:
        yield "The primary is not moved: max_write_stall is off."


def _next_step(cluster: Fields, backup_problem: Optional[backup_status.BackupStatus]) -> str:
    """Return the advice, or else what the backups need. An operation in progress needs none."""
    if is_acting(cluster):
        return ""
    return str(mapping(cluster.get("advice")).get("text") or (backup_problem.next_step if backup_problem else ""))


def next_action(cluster: Fields) -> Fields:
    """Return the first step of the advice; empty if there is none."""
    return mapping(next(iter(sequence(mapping(cluster.get("advice")).get("steps"))), None))


def _failover_reasons(cluster: Fields, any_out_of_service: bool) -> Iterator[str]:
    """Yield what would prevent the next failover. If the primary is already lost, the actual refusals say that."""
    if cluster.get("verdict") in _LOST:
        return
    failover = mapping(cluster.get("failover"))
    obstacles = sentences(failover.get("obstacles"))
    n, k = real(cluster.get("n")), real(cluster.get("k"))
    if any_out_of_service and n is not None and k is not None and n - 1 < k:
        yield f"No failover until then: a new primary would have {n - 1:g} semi-sync replicas and need {k:g}."
    else:
        yield from [f"A failover would be refused now: {'; '.join(obstacles)}."] if obstacles else []
    connected = real(cluster.get("semi_sync_clients"))
    if n and k and connected and (warning := missing_reserve(int(n), int(k), int(connected))):
        yield f"There is {warning}."
    yield from (f"Risk: {risk}." for risk in sentences(failover.get("risks")))


def is_unacknowledged(recovery: Fields) -> bool:
    """Return whether this is an automatic recovery that this manager ended and no operator has acknowledged."""
    return (
        bool(recovery)
        and recovery.get("outcome") not in ("running", "yielded", "superseded")
        and recovery.get("trigger") not in ("switchover", "failover", "maintenance", "withdrawal", "forced")
        and not recovery.get("acknowledged")
    )


def _action_text(cluster: Fields, level: str, backup_problem: Optional[backup_status.BackupStatus]) -> str:
    verdict, action = str(cluster.get("verdict") or "unknown"), cluster.get("action")
    if is_acting(cluster):
        return _operation_text(cluster)
    if verdict != "healthy":
        if action == "waiting":
            refused = is_unacknowledged(mapping(cluster.get("last_recovery"))) and verdict in _LOST
            return "failover unsuccessful, will retry" if level == PERSON or refused else "confirming the failure"
        if action == "held":
            return "failover on hold"
    words = [word for key, word in (("paused", "paused"), ("maintenance", "in maintenance")) if cluster.get(key)]
    out = ", ".join(out_of_service(cluster))
    words += [f"{out} out of service"] if out else []
    failover = mapping(cluster.get("failover"))
    if failover.get("possible") is False and verdict not in _LOST:
        words.append(headlines.NO_FAILOVER)
    elif failover.get("held_by") and not words:
        words.append("no automatic failover")
    if backup_problem is not None:
        words.append("backups need attention")
    return ", ".join(words)


def _operation_text(cluster: Fields) -> str:
    """Describe the running operation from its history entry, which does not exist before its first step."""
    entry = mapping(cluster.get("last_recovery"))
    if entry.get("outcome") == "running":
        if is_maintenance(entry):
            return result_text(entry)
        return "switchover in progress" if entry.get("trigger") == "switchover" else "failover in progress"
    if cluster.get("verdict") in _LOST:
        return "failover in progress"
    if writes(cluster) == readiness.CLOSED:
        return f"checking whether {cluster.get('primary')} can be made writable"
    back = [name for name, member in members(cluster) if member.get("returning")]
    return f"checking whether {', '.join(back)} can be a semi-sync replica again" if back else "operation starting"


def since(assessment: Assessment, cluster: Fields) -> Any:
    """Return when the condition that leads the headline began."""
    if not assessment.impact and withdrawn_proofs(cluster):
        return withdrawn_proofs(cluster)[0].get("at")
    return (mapping(cluster.get("writes")).get("since") if assessment.impact else None) or cluster.get("since")


def headline_with_duration(assessment: Assessment, cluster: Fields, now: float) -> str:
    """Return the headline with severity and duration: ``CRITICAL: write outage for 95 s: primary dead``."""
    lasted = age(since(assessment, cluster), now)
    suffix = "" if lasted is None else f" for {format_duration(lasted, coarse=True)}"
    if assessment.impact:
        impact = assessment.impact + suffix
        return with_severity(assessment.level, f"{impact}: {dataclasses.replace(assessment, impact='').headline}")
    # The verdict is healthy, and the warning has another cause, such as an unacknowledged recovery.
    unexplained = assessment.level == NOTICE and assessment.state == "healthy"
    state, doing = assessment.state + suffix, assessment.doing or (headlines.NEEDS_ATTENTION if unexplained else "")
    return with_severity(assessment.level, f"{state}, {doing}" if doing else state)


def _commands(name: str, cluster: Fields, open_recovery: Fields) -> tuple[str, ...]:
    step = next_action(cluster)
    is_lost = cluster.get("verdict") in _LOST and cluster.get("action") in (None, "none", "held")
    # A state that keeps changing has no advice. The playbook reads its own.
    can_repair = step.get("automatic") and step.get("action") != WAIT if step else is_lost
    found = [REPAIR] if can_repair and not is_acting(cluster) else []
    if is_lost and not (step and can_repair):
        found.append(f"mysql-ha explain {shlex.quote(name)}")
    if cluster.get("paused"):
        found.append(f"mysql-ha resume {shlex.quote(name)}")
    found += [
        f"mysql-ha member bring-back {shlex.quote(name)} {shlex.quote(member)}" for member in out_of_service(cluster)
    ]
    if open_recovery.get("id") is not None:
        found.append(f"mysql-ha ack {shlex.quote(str(open_recovery['id']))}")
    return tuple(found)


def is_acting(cluster: Fields) -> bool:
    """Return whether a failover or a switchover is in progress."""
    return cluster.get("action") == "acting" or mapping(cluster.get("last_recovery")).get("outcome") == "running"


def is_held(cluster: Fields) -> bool:
    """Return whether an operator or a rule blocks automatic action on the cluster."""
    return bool(cluster.get("paused") or cluster.get("maintenance") or cluster.get("action") == "held")


def holds(cluster: Fields) -> tuple[str, ...]:
    """Return what blocks automatic action, preferring the manager's own sentences."""
    given = sentences(cluster.get("held_by"))
    if given:
        reasons = sentences(cluster.get("reasons"))
        return tuple(sentence for sentence in given if sentence not in reasons)
    found = []
    paused, window = mapping(cluster.get("paused")), mapping(cluster.get("maintenance"))
    if paused:
        until = paused.get("until")
        end = f" until {utc(until)}" if until is not None else " until resumed"
        found.append(f"Paused by {paused.get('by')}{end}: {paused.get('reason')}.")
    if window:
        found.append(f"Maintenance until {utc(window.get('until'))}: {window.get('reason')}.")
    return tuple(found) or sentences(mapping(cluster.get("failover")).get("held_by"))


def recovery_line(recovery: Fields) -> str:
    """Summarize a recovery in one sentence."""
    if is_maintenance(recovery):
        return f"{utc(recovery.get('at'))}: {result_text(recovery)}, {request_text(recovery)}."
    old, new = recovery.get("old_primary"), recovery.get("new_primary")
    if recovery.get("trigger") == "forced":
        reasons = "; ".join(sentences(recovery.get("reasons")))
        return f"{utc(recovery.get('at'))}: {new} was promoted without a proof ({reasons})."
    operation = "switchover" if recovery.get("trigger") == "switchover" else "failover"
    what = {
        "promoted": f"restarted from {new}" if old == new and recovery.get("election") else f"{old} to {new}",
        "running": f"{old} {'is switching over' if operation == 'switchover' else 'is being replaced'}",
        "refused": f"the {operation} from {old} was refused",
        "would_act": f"dry run: would have replaced {old}",
        "yielded": f"the failover from {old} was left to another run, which holds the lock",
        "superseded": f"the failover from {old} was obsolete: another run had made {new} the primary",
    }.get(str(recovery.get("outcome")), f"{old} was not replaced: {outcome_text(recovery.get('outcome'))}")
    parts = [f"{utc(recovery.get('at'))}: {what}"]
    if recovery.get("outcome") == "promoted":
        parts += [f"zero loss {recovery['zero_loss']}"] if recovery.get("zero_loss") else []
        parts += (
            [f"outage {format_milliseconds(recovery['outage_ms'])}"] if recovery.get("outage_ms") is not None else []
        )
    if is_unacknowledged(recovery):
        parts.append("not yet acknowledged")
    return ", ".join(parts) + "."


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    cluster: Fields
    assessment: Assessment


def rows(status: Fields, now: float) -> tuple[Row, ...]:
    """Return all clusters, most severe first, then by name."""
    order = list(LEVELS)
    found = []
    for name, entry in mapping(status.get("clusters")).items():
        cluster = mapping(entry)
        found.append(Row(str(name), cluster, assess(str(name), cluster, now)))
    return tuple(sorted(found, key=lambda row: (order.index(row.assessment.level), natural(row.name))))


def count(found: Iterable[Row]) -> dict[str, int]:
    """Count the clusters at each level, including the empty levels."""
    totals = dict.fromkeys(LEVELS, 0)
    for row in found:
        totals[row.assessment.level] += 1
    return totals


def summary(found: Sequence[Row]) -> str:
    """Summarize the status of all clusters in one line that starts with the severity."""
    totals = count(found)
    if not found:
        return "No clusters are monitored"
    many = f"{len(found)} clusters"
    if totals[PERSON]:
        return f"CRITICAL: {'this cluster needs' if len(found) == 1 else _of(totals[PERSON], many, 'need')} an operator"
    if totals[ACTING]:
        return "WARNING: recovery or operation in progress" + (
            "" if len(found) == 1 else f" on {totals[ACTING]} of {many}"
        )
    if totals[NOTICE]:
        return f"WARNING: {'this cluster needs' if len(found) == 1 else _of(totals[NOTICE], many, 'need')} attention"
    if totals[QUIET]:
        if len(found) == 1:
            return "OK: healthy; paused or in maintenance"
        return f"OK: all {many} are healthy; {totals[QUIET]} paused or in maintenance"
    return "OK: healthy" if len(found) == 1 else f"OK: all {many} are healthy"


def _of(number: int, many: str, verb: str) -> str:
    return f"{number} of {many} {verb}s" if number == 1 else f"{number} of {many} {verb}"


def title(status: Fields, found: Sequence[Row], now: float) -> str:
    """Return the top headline: the summary, unless polling is delayed and the summary may be stale."""
    return "WARNING: polling is delayed, this status may be stale" if manager_problem(status, now) else summary(found)


# --- health of the manager -------------------------------------------------------------------------------------------
def lateness(status: Fields, now: float) -> Optional[float]:
    """Return how many seconds the monitoring loop is behind schedule, or ``None`` if unknown.

    The manager's own figure covers the last completed tick. A stalled loop completes none, so the time since the last
    update of any cluster counts too.
    """
    manager = mapping(status.get("manager"))
    found = [late for late in (real(manager.get("tick_late_s")),) if late is not None]
    tick = real(manager.get("tick_s")) or 0.0
    ticked = [c for c in map(mapping, mapping(status.get("clusters")).values()) if "group" not in c]
    updated = [at for at in (real(c.get("updated_at")) for c in ticked) if at]
    if updated:
        found.append(now - max(updated) - tick)
    return max(0.0, *found) if found else None


def late_limit(status: Fields) -> float:
    """Return the tolerated delay of the loop: two ticks, and at least one second."""
    return max(1.0, 2 * (real(mapping(status.get("manager")).get("tick_s")) or 0.0))


def manager_problem(status: Fields, now: float) -> str:
    """Return why the manager itself is unhealthy, or an empty string."""
    late, limit = lateness(status, now), late_limit(status)
    if late is None:
        return "no poll has completed yet"
    if late > limit:
        return f"the last poll is {late:.1f} s late (limit {limit:.1f} s)"
    return ""
