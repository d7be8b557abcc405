# SPDX-License-Identifier: BSD-2-Clause
"""What a person reads first, the same on the page, in the terminal and in the metrics: who needs somebody, and why.

Pure: it takes the mappings of ``api.py``. A key that is missing is not known, as ``None`` is.
"""

from __future__ import annotations

import dataclasses
import shlex
from typing import Any, Iterable, Iterator, Mapping, Optional, Sequence

from ...plain_words import mapping, real, utc
from .. import readiness
from ..verdict import ANSWERS, DEAD, DEAD_OR_ISOLATED
from . import kept
from .phrases import age, milliseconds, natural, seconds, sentences
from .standing import Fields, answers, idle, loose, loose_members, members, out_of_service, silent_members

ACTIONS = ("none", "waiting", "acting", "held")
OUTCOMES = ("running", "promoted", "refused", "failed", "yielded", "superseded", "would_act")
"""Of recoveries; an operation on a member ends as ``done``, too."""

PERSON, ACTING, NOTICE, QUIET, WELL = "person", "acting", "notice", "quiet", "well"
LEVELS: Mapping[str, str] = {
    PERSON: "needs a person",
    ACTING: "manager at work",
    NOTICE: "look when you can",
    QUIET: "held back on purpose",
    WELL: "well",
}
"""Most urgent first. The first three need attention."""
ATTENTION = (PERSON, ACTING, NOTICE)

_LOST = (DEAD, DEAD_OR_ISOLATED, *ANSWERS)
_SAID: Mapping[str, str] = {
    "healthy": "healthy",
    "dead": "primary dead",
    "dead_or_isolated": "primary dead or isolated",
    "controller_cut": "this manager is cut off",
    "replication_cut": "replication cut",
    "disk_full": "primary's disk full",
    "degraded": "degraded",
    "unknown": "unknown",
}
_OUTCOMES: Mapping[str, str] = {
    "running": "running now",
    "promoted": "promoted",
    "refused": "refused: nothing promoted",
    "failed": "failed on the way",
    "yielded": "left to another run",
    "superseded": "nothing left to do: another manager ended it",
    "would_act": "dry run: would have acted",
}
_MAINTAINED: Mapping[str, str] = {
    "take_out": "taken out of service",
    "bring_back": "brought back into service",
    "repoint": "pointed at the primary",
    "start": "started",
    "stop": "stopped",
}
OPERATIONS: Mapping[str, str] = {operation.replace("_", "-"): operation for operation in _MAINTAINED}
"""Operations on one member: as a path and the command line call them, and as the api does."""
_BY_ITSELF: Mapping[str, str] = {"reopen": "opened for writes again", "follow": "reconciled with the primary"}
"""Operations that the manager alone begins."""
NOT_LOOKED_AT_S = 10.0
"""A cluster whose last answer is older than this is shown as such: its verdict may be history."""


@dataclasses.dataclass(frozen=True)
class Look:
    """How urgent a cluster is, and why.

    ``level``: one of LEVELS. ``state``: the verdict in words; ``doing``: what is done about it, or what the next
    failover lacks. ``why``: what makes it so besides the verdict's reasons, sentences. ``next_step``: of a recovery
    that came to nothing. ``commands``: what a person may run next. ``impact``: what applications feel, if anything.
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
        said = f"{self.state}, {self.doing}" if self.doing else self.state
        return f"{self.impact}: {said}" if self.impact else said

    @property
    def needs_attention(self) -> bool:
        return self.level in ATTENTION


def said(verdict: Any) -> str:
    return _SAID.get(str(verdict), str(verdict or "unknown"))


def outcome_said(outcome: Any) -> str:
    return _OUTCOMES.get(str(outcome), str(outcome or "not known"))


def _somebody_answers(cluster: Fields) -> bool:
    return any(answers(mapping(member)) for member in mapping(cluster.get("members")).values())


def is_maintenance(recovery: Fields) -> bool:
    """Whether this entry of the history is an operation on one member."""
    return recovery.get("trigger") == "maintenance"


def result_said(recovery: Fields) -> str:
    """What came of an entry of the history, in a few words."""
    outcome = str(recovery.get("outcome"))
    if not is_maintenance(recovery):
        return outcome_said(outcome)
    operation = str(recovery.get("operation"))
    done = {**_MAINTAINED, **_BY_ITSELF}.get(operation, operation)
    words = {
        "running": f"is being {done}",
        "done": f"{done} already" if recovery.get("changed") is False else done,
        "refused": f"not {done}: refused",
        "failed": f"not {done}: failed on the way",
    }
    return f"{recovery.get('member')} {words.get(outcome, outcome)}"


def asked_for(recovery: Fields) -> str:
    """Why an operation was asked for, and by whom."""
    by, reason = recovery.get("by"), recovery.get("reason")
    return f"{reason} ({by})" if reason else f"asked for by {by}"


def look(name: str, cluster: Fields, now: float) -> Look:
    """One cluster, an entry of ``status()["clusters"]``."""
    if "group" in cluster:
        return _of_group(cluster, now)
    recovery = mapping(cluster.get("last_recovery"))
    open_recovery = recovery if is_open(recovery) else {}
    lack = _backups_lack(cluster, now)
    level = _level(cluster, open_recovery, lack, now)
    return Look(
        level,
        _state(cluster),
        _doing(cluster, level, lack),
        tuple(_why(cluster, open_recovery, level, lack, now)),
        str(open_recovery.get("next_step") or _next_step(cluster, lack)),
        _commands(name, cluster, open_recovery),
        _IMPACT.get(writes(cluster), ""),
    )


def _of_group(cluster: Fields, now: float) -> Look:
    """It elects, and comes back, by itself: a person is needed when that has not happened in time."""
    wake_at = real(mapping(cluster.get("writes")).get("wake_at"))
    well = cluster.get("verdict") == "healthy" and not _is_old(cluster, now)
    level = WELL if well else PERSON if wake_at is not None and now >= wake_at else NOTICE
    return Look(
        level,
        f"InnoDB Cluster {mapping(cluster['group']).get('status', 'not looked at')}",
        next_step=""
        if well
        else "Start mysqld where it is down. Then: the playbook lossless.mysql_ha.recover_cluster.",
        impact=_IMPACT.get(writes(cluster), ""),
    )


def figures(cluster: Fields) -> tuple[tuple[str, Any], ...]:
    """What stands beside its name."""
    if "group" in cluster:
        return (("may fail", mapping(cluster["group"]).get("tolerates")),)
    return tuple((key, cluster.get(key)) for key in ("term", "n", "k"))


def writes(cluster: Fields) -> str:
    """Whether writes are possible: ``open``, ``unsafe``, ``waiting``, ``closed`` or ``unknown``."""
    given = mapping(cluster.get("writes")).get("state")
    if given in readiness.WRITES:
        return str(given)
    return readiness.CLOSED if cluster.get("verdict") in _LOST else readiness.UNKNOWN


_IMPACT: Mapping[str, str] = {
    readiness.WAITING: "nobody can write",
    readiness.CLOSED: "nobody can write",
    readiness.UNSAFE: "commits are not safe",
}


def _level(cluster: Fields, open_recovery: Fields, lack: Optional[kept.Kept], now: float) -> str:
    """First whether writes are possible, and for how long they have not been; then whether a failover would be."""
    verdict, action = str(cluster.get("verdict") or "unknown"), cluster.get("action")
    felt = bool(_IMPACT.get(writes(cluster)))
    wake_at = real(mapping(cluster.get("writes")).get("wake_at"))
    if felt and wake_at is not None and now >= wake_at:
        return PERSON  # whatever is done about it has not helped
    if is_acting(cluster):
        return ACTING
    if verdict in _LOST and open_recovery.get("outcome") in ("refused", "failed"):
        # It is tried again, and a member that was just starting may be there by then.
        return ACTING if wake_at is not None and action == "waiting" else PERSON
    if action == "waiting" and verdict != "healthy":
        return ACTING
    if verdict in _LOST or _nobody_hears(cluster):
        return PERSON
    if felt:
        return ACTING  # it may still end by itself, and is watched until then
    if verdict != "healthy" or _is_old(cluster, now) or open_recovery:
        return NOTICE
    if is_held(cluster):
        return QUIET
    failover = mapping(cluster.get("failover"))
    out = out_of_service(cluster)
    if silent_members(cluster) or loose_members(cluster) or idle(cluster) or failover.get("risks"):
        return NOTICE
    if failover.get("possible") is False and not out:
        return NOTICE
    if lack is not None:
        return NOTICE
    return QUIET if out or failover.get("held_by") else WELL


def _nobody_hears(cluster: Fields) -> bool:
    return cluster.get("verdict") == "controller_cut" and cluster.get("heard_by") == [] and _somebody_answers(cluster)


def _is_old(cluster: Fields, now: float) -> bool:
    return (age(cluster.get("updated_at"), now) or 0.0) > NOT_LOOKED_AT_S


def _state(cluster: Fields) -> str:
    """The verdict in words; what ``degraded`` means, where that is known."""
    verdict = cluster.get("verdict")
    if verdict not in ("degraded", "healthy"):
        return said(verdict)
    if mapping(cluster.get("writes")).get("unreachable"):
        return "clients cannot reach the primary"
    if mapping(cluster.get("writes")).get("large_transaction"):
        return "commits wait for a large transaction"
    words = {
        readiness.WAITING: "commits wait",
        readiness.CLOSED: "the primary takes no writes",
        readiness.UNSAFE: "they do not wait for acknowledgements",
        readiness.OPEN: "the keeper writes no heartbeat" if verdict == "degraded" else "healthy",
    }
    return words.get(writes(cluster), said(verdict))


def _why(cluster: Fields, open_recovery: Fields, level: str, lack: Optional[kept.Kept], now: float) -> Iterator[str]:
    if _is_old(cluster, now):
        stale = seconds(age(cluster.get("updated_at"), now))
        yield f"The manager has not looked at it for {stale}: what stands here may be history."
    yield from _about_writes(cluster, level, now)
    if open_recovery:
        yield recovery_line(open_recovery)
        yield from sentences(open_recovery.get("refusal"))
        if writes(cluster) == readiness.OPEN and open_recovery.get("outcome") in ("refused", "failed"):
            yield "Writes are possible again: nobody has to come for it now."
    if _nobody_hears(cluster) and level == PERSON:
        yield "Nobody that this manager reaches hears the primary: it may be down, and too few answer to replace it."
    if level not in (WELL, QUIET) and cluster.get("verdict") not in _LOST:
        silent = silent_members(cluster)
        yield from [f"No answer from {', '.join(silent)}."] if silent else []
        yield from loose(cluster, now)
    out = out_of_service(cluster)
    yield from (f"{member} is out of service: {reason}." for member, reason in out.items())
    yield from _about_failover(cluster, bool(out))
    if lack is not None:
        yield f"Backups: {lack.headline}."
        yield from lack.why


def _backups_lack(cluster: Fields, now: float) -> Optional[kept.Kept]:
    """What of the backups somebody should mend. When the primary is gone that can wait."""
    found = kept.look(cluster, now) if cluster.get("verdict") not in _LOST else None
    return found if found is not None and found.attention else None


def _about_writes(cluster: Fields, level: str, now: float) -> Iterator[str]:
    """Since when, and whether somebody has to come."""
    found = mapping(cluster.get("writes"))
    wake_at = real(found.get("wake_at"))
    if wake_at is None or not _IMPACT.get(writes(cluster)):
        return
    if writes(cluster) == readiness.UNSAFE:
        yield "What clients are told is written may be lost in a crash: too few acknowledgements are waited for."
    yield from (f"{cause}." for cause in sentences(found.get("unreachable")))
    large = found.get("large_transaction")
    if large:
        yield f"The acknowledgers receive transaction {large}, and all commits wait until they have it."
    if level != PERSON:
        yield f"Since {utc(found.get('since'))}. If it lasts until {utc(wake_at)}, somebody is woken."
        if writes(cluster) == readiness.CLOSED and cluster.get("verdict") not in _LOST:
            yield "A primary that was restarted is opened again by itself, once enough acknowledgers follow it."
    elif now >= wake_at:
        yield f"Since {utc(found.get('since'))}: it did not end by itself."


def _next_step(cluster: Fields, lack: Optional[kept.Kept]) -> str:
    """What a person does about it, where no refusal says so. A dead primary is the manager's business."""
    if cluster.get("verdict") in _LOST or is_acting(cluster):
        return ""
    found = mapping(cluster.get("writes"))
    steps = {
        readiness.CLOSED: "Run the playbook lossless.mysql_ha.site: it opens the primary, once it is sure that no other"
        " was promoted.",
        readiness.WAITING: "Bring the missing acknowledgers back, or make room on the primary's disk. Never switch"
        " semi-sync off.",
        readiness.UNSAFE: "Run the playbook lossless.mysql_ha.site at once, and find out who changed semi-sync.",
    }
    if found.get("unreachable"):
        return (
            "Fix the cause on the primary's host (journalctl -u lossless-mysql-ha-keeper), or move the primary to"
            " another host with mysql-ha switchover."
        )
    if found.get("large_transaction"):
        return ""
    first = steps.get(str(found.get("state"))) or str(mapping(cluster.get("failover")).get("next_step") or "")
    return first or (lack.next_step if lack is not None else "")


def _about_failover(cluster: Fields, somebody_is_out: bool) -> Iterator[str]:
    """What the next failover lacks. When the primary is gone that is no forecast: its refusals say it."""
    if cluster.get("verdict") in _LOST:
        return
    failover = mapping(cluster.get("failover"))
    obstacles = sentences(failover.get("obstacles"))
    n, k = real(cluster.get("n")), real(cluster.get("k"))
    if somebody_is_out and n is not None and k is not None and n - 1 < k:
        yield f"Until then a new primary would have {n - 1:g} acknowledgers and wait for {k:g}: no failover."
    else:
        yield from [f"No failover would succeed now: {'; '.join(obstacles)}."] if obstacles else []
    yield from (f"Not as it should be: {risk}." for risk in sentences(failover.get("risks")))


def is_open(recovery: Fields) -> bool:
    """An automatic recovery, ended by this manager, that nobody has acknowledged."""
    return (
        bool(recovery)
        and recovery.get("outcome") not in ("running", "yielded", "superseded")
        and recovery.get("trigger") not in ("switchover", "maintenance")
        and not recovery.get("acknowledged")
    )


def _doing(cluster: Fields, level: str, lack: Optional[kept.Kept]) -> str:
    verdict, action = str(cluster.get("verdict") or "unknown"), cluster.get("action")
    if is_acting(cluster):
        return _under_way(cluster)
    if verdict != "healthy":
        if action == "waiting":
            refused = is_open(mapping(cluster.get("last_recovery"))) and verdict in _LOST
            return "not replaced, will try again" if level == PERSON or refused else "waiting to be sure"
        if action == "held":
            return "no action: held"
    words = [word for key, word in (("paused", "paused"), ("maintenance", "in maintenance")) if cluster.get(key)]
    out = ", ".join(out_of_service(cluster))
    words += [f"{out} out of service"] if out else []
    failover = mapping(cluster.get("failover"))
    if failover.get("possible") is False and verdict not in _LOST:
        words.append("no failover possible")
    elif failover.get("held_by") and not words:
        words.append("no automatic failover")
    if lack is not None:
        words.append("backups lack something")
    return ", ".join(words)


def _under_way(cluster: Fields) -> str:
    """What is being done, by its entry in the history. It has none before its first step."""
    entry = mapping(cluster.get("last_recovery"))
    if entry.get("outcome") == "running":
        if is_maintenance(entry):
            return result_said(entry)
        return "switching over now" if entry.get("trigger") == "switchover" else "failing over now"
    if cluster.get("verdict") in _LOST:
        return "failing over now"
    if writes(cluster) == readiness.CLOSED:
        return f"seeing whether {cluster.get('primary')} can be opened again"
    back = [name for name, member in members(cluster) if member.get("returning")]
    return f"seeing whether {', '.join(back)} can be counted again" if back else "an operation begins"


def since(look_at: Look, cluster: Fields) -> Any:
    """When that began which the headline says first."""
    return (mapping(cluster.get("writes")).get("since") if look_at.impact else None) or cluster.get("since")


def for_long(look_at: Look, cluster: Fields, now: float) -> str:
    """The headline with how long that lasts: ``nobody can write for 95 s: primary dead, no action: held``."""
    lasted = age(since(look_at, cluster), now)
    if look_at.impact:
        said_first = look_at.impact if lasted is None else f"{look_at.impact} for {seconds(lasted)}"
        return f"{said_first}: {dataclasses.replace(look_at, impact='').headline}"
    state = look_at.state if lasted is None else f"{look_at.state} for {seconds(lasted)}"
    return f"{state}, {look_at.doing}" if look_at.doing else state


def _commands(name: str, cluster: Fields, open_recovery: Fields) -> tuple[str, ...]:
    found = []
    if cluster.get("verdict") in _LOST and cluster.get("action") in (None, "none", "held"):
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
    """Whether a failover or a switchover is under way there."""
    return cluster.get("action") == "acting" or mapping(cluster.get("last_recovery")).get("outcome") == "running"


def is_held(cluster: Fields) -> bool:
    """Whether somebody, or a rule, keeps the manager from acting there."""
    return bool(cluster.get("paused") or cluster.get("maintenance") or cluster.get("action") == "held")


def holds(cluster: Fields) -> tuple[str, ...]:
    """Why the manager does not act, when it would. The manager's own sentences where it has some."""
    given = sentences(cluster.get("held_by"))
    if given:
        said_already = sentences(cluster.get("reasons"))
        return tuple(sentence for sentence in given if sentence not in said_already)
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
    """A recovery in one sentence."""
    if is_maintenance(recovery):
        return f"{utc(recovery.get('at'))}: {result_said(recovery)}, {asked_for(recovery)}."
    old, new = recovery.get("old_primary"), recovery.get("new_primary")
    what = {
        "promoted": f"{old} to {new}",
        "running": f"{old} {'hands over' if recovery.get('trigger') == 'switchover' else 'is being replaced'}",
        "would_act": f"dry run: would have replaced {old}",
        "yielded": f"{old} was left to another run, which holds the lock",
        "superseded": f"nothing left to do about {old}: another manager had made {new} primary",
    }.get(str(recovery.get("outcome")), f"{old} was not replaced: {outcome_said(recovery.get('outcome'))}")
    parts = [f"{utc(recovery.get('at'))}: {what}"]
    if recovery.get("outcome") == "promoted":
        parts += [f"zero loss {recovery['zero_loss']}"] if recovery.get("zero_loss") else []
        parts += [f"outage {milliseconds(recovery['outage_ms'])}"] if recovery.get("outage_ms") is not None else []
    if is_open(recovery):
        parts.append("nobody has acknowledged it")
    return ", ".join(parts) + "."


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    cluster: Fields
    look: Look


def rows(status: Fields, now: float) -> tuple[Row, ...]:
    """All clusters, the most urgent first, then by name."""
    order = list(LEVELS)
    found = []
    for name, entry in mapping(status.get("clusters")).items():
        cluster = mapping(entry)
        found.append(Row(str(name), cluster, look(str(name), cluster, now)))
    return tuple(sorted(found, key=lambda row: (order.index(row.look.level), natural(row.name))))


def count(found: Iterable[Row]) -> dict[str, int]:
    """How many clusters are in each level; every level is there."""
    totals = dict.fromkeys(LEVELS, 0)
    for row in found:
        totals[row.look.level] += 1
    return totals


def summary(found: Sequence[Row]) -> str:
    """The state of everything in one sentence."""
    totals = count(found)
    if not found:
        return "No cluster is watched"
    many = f"{len(found)} clusters"
    if totals[PERSON]:
        return f"{'This cluster needs' if len(found) == 1 else _of(totals[PERSON], many, 'need')} a person"
    if totals[ACTING]:
        return "The manager is at work" if len(found) == 1 else f"The manager is at work on {totals[ACTING]} of {many}"
    if totals[NOTICE]:
        return "Look when you can" if len(found) == 1 else f"{_of(totals[NOTICE], many, 'want')} a look"
    if totals[QUIET]:
        return "Well, and held back" if len(found) == 1 else f"All {many} are well, {totals[QUIET]} held back"
    return "All is well" if len(found) == 1 else f"All {many} are well"


def _of(number: int, many: str, verb: str) -> str:
    return f"{number} of {many} {verb}s" if number == 1 else f"{number} of {many} {verb}"


def title(status: Fields, found: Sequence[Row], now: float) -> str:
    """What stands above everything: the summary, unless nobody knows whether it is still so."""
    return "The manager is late: this may be history" if trouble(status, now) else summary(found)


# --- health of the manager -------------------------------------------------------------------------------------------
def lateness(status: Fields, now: float) -> Optional[float]:
    """Seconds by which the loop is behind; ``None`` when that is not known.

    The manager's own figure is of the last tick that ended. A loop that stands still ends none, so the time since
    anything was updated counts as well.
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
    """How late the loop may be: two ticks, and not less than a second."""
    return max(1.0, 2 * (real(mapping(status.get("manager")).get("tick_s")) or 0.0))


def trouble(status: Fields, now: float) -> str:
    """Why the manager is not well; empty when it is."""
    late, limit = lateness(status, now), late_limit(status)
    if late is None:
        return "no tick has ended yet"
    if late > limit:
        return f"the last tick is {late:.1f} s late, and {limit:.1f} s are allowed"
    return ""
