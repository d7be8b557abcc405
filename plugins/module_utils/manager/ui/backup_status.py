# SPDX-License-Identifier: BSD-2-Clause
"""A cluster's backup status as text: whether the PITR window is covered, and how to fix it if not. Pure.

The backup host's catalogue (``backup/catalogue.py``) is untrusted input: a value of the wrong type counts as unknown.
Its key ``promise`` describes the PITR window.
"""

from __future__ import annotations

import dataclasses
import math
from typing import Any, Iterator, Mapping, Optional

from ...coerce import mapping, real, sequence, utc
from ...units import format_duration
from . import offsite_history, offsite_rpo
from .formatting import age
from .member_status import Fields

DAY = 86400.0
PASS = "pass"
"""The verdict of a successful restore verification."""
KEPT, YOUNG, BROKEN = "kept", "young", "broken"
STATES = (KEPT, YOUNG, BROKEN)
UNKNOWN_AFTER = 300.0
"""Seconds without a response from the backup host before the backups need attention."""
OFFSITE_AFTER = 86400.0
"""Seconds without a complete off-site copy before the backups need attention."""


@dataclasses.dataclass(frozen=True)
class BackupStatus:
    """A cluster's backup status.

    ``attention``: whether an operator is needed. ``headline``: a sentence without its full stop. ``why``: one sentence
    for each problem. ``facts``: pairs of label and value, for display.
    """

    attention: bool
    headline: str
    why: tuple[str, ...] = ()
    next_step: str = ""
    facts: tuple[tuple[str, str], ...] = ()
    state: str = ""
    jobs: tuple[str, ...] = ()
    copies: tuple[str, ...] = ()


def catalogue(cluster: Fields) -> Fields:
    """Return the last catalogue received from the backup host, or an empty mapping."""
    return mapping(mapping(cluster.get("backups")).get("catalogue"))


def assess_backups(cluster: Fields, now: float) -> Optional[BackupStatus]:
    """Assess the cluster's backups. Return None if it has no backup host configured."""
    known = mapping(cluster.get("backups"))
    if not known:
        return None
    data = catalogue(cluster)
    trouble, old = str(known.get("trouble") or ""), age(known.get("known_at"), now)
    unreachable = bool(trouble) and (old is None or old > UNKNOWN_AFTER)
    if not data:
        if not trouble:
            return BackupStatus(False, "backup host not polled yet")
        return BackupStatus(True, "backup status unknown", (f"{trouble}.",), _UNREACHABLE_HINT)
    window = mapping(data.get("promise"))
    state = str(window.get("state"))
    why = [f"{trouble}. This backup status is {format_duration(old, coarse=True)} old."] if trouble else []
    why += [f"{_capitalize(window.get('why'))}."] if state == BROKEN and window.get("why") else []
    why += [f"{sentence}." for sentence in map(_failure, failed_schedules(data))]
    damages = [mapping(damage) for damage in sequence(data.get("damages"))]
    why += [f"Unreadable: {damage.get('message')}." for damage in damages]
    why += [
        f"{full.get('name')} cannot be restored: {full.get('problem')}." for full in fulls(data) if full.get("problem")
    ]
    why += [
        f"{full.get('name')} failed restore verification: {full.get('verdict')}." for full in failed_verifications(data)
    ]
    offsite = mapping(data.get("offsite"))
    lacking = age(offsite.get("whole_at"), now)
    is_late = offsite_rpo.is_exceeded(cluster, now)
    lacks_copies = is_late or (lacking is not None and lacking > OFFSITE_AFTER)
    why += ["The off-site RPO exceeds its limit."] if is_late else []
    why += [f"The off-site copy is failing: {offsite['trouble']}."] if offsite.get("trouble") else []
    why += offsite_history.conflicts(data)
    is_exposed = _uploads_unencrypted(data)
    why += ["The newest full backup has no key, so it leaves the site unencrypted and unsigned."] if is_exposed else []
    steps = [
        window.get("mend") if state == BROKEN else "",
        _UNREACHABLE_HINT if unreachable else "",
        _OFFSITE_HINT if lacks_copies else "",
        _ENCRYPTION_HINT if is_exposed else "",
        _VERIFICATION_HINT if failed_verifications(data) else "",
    ]
    steps += [each.get("next_step") for each in (*failed_schedules(data), *damages)]
    return BackupStatus(
        # A problem that only time can fix does not ask for attention, so that it cannot mask the next problem.
        attention=_needs_operator(window, state)
        or unreachable
        or lacks_copies
        or is_exposed
        or bool(damages or failed_schedules(data) or failed_verifications(data)),
        headline=_headline(data, window, state),
        why=tuple(why),
        next_step=" ".join(dict.fromkeys(str(step) for step in steps if step)),
        facts=tuple(_facts(cluster, data, now)),
        state=state if state in STATES else "",
        jobs=() if trouble else job_lines(data, now),
        copies=copy_lines(data, now),
    )


def _uploads_unencrypted(data: Fields) -> bool:
    """Judge by the newest backup, which is signed if there is a key. The backup host may run an earlier release."""
    newest = fulls(data)[-1:] if data.get("offsite") and not data.get("allow_unencrypted_offsite") else ()
    return any(full.get("signed") is False for full in newest)


def _needs_operator(window: Fields, state: str) -> bool:
    return state not in (KEPT, YOUNG) and real(window.get("until")) is None


_UNREACHABLE_HINT = (
    "Run systemctl status lossless-mysql-ha-catalogue on the backup host, and check that the manager can reach it."
    " If that host was replaced, run the playbook lossless.mysql_ha.backup."
)
_OFFSITE_HINT = "The off-site copy is incomplete: run journalctl -u 'lossless-mysql-ha-offsite*' on the backup host."
_ENCRYPTION_HINT = (
    "Set mysql_ha_backup_key, or backup_offsite_allow_unencrypted, and run the playbook lossless.mysql_ha.backup. With"
    " a key, this warning ends at the next full backup."
)
_VERIFICATION_HINT = "For the remedy, run journalctl -u 'lossless-mysql-ha-verification@*' on the backup host."


def _capitalize(value: Any) -> str:
    words = str(value)
    return words[:1].upper() + words[1:]


def _headline(data: Fields, window: Fields, state: str) -> str:
    length = real(window.get("days")) or 0
    days = f"{length:g} days" if length > 1 else format_duration(length * 86400, coarse=True)
    if state == KEPT:
        return f"PITR covers the last {days}"
    if state == YOUNG:
        since, until = utc(window.get("since")), utc(window.get("until"))
        return f"PITR covers the time since {since}; the full {days} from {until}"
    if not sequence(data.get("covered")):
        return "nothing can be restored"
    lost = missing_seconds(data)
    return (
        f"PITR is missing {format_duration(lost, coarse=True)} of the last {days}"
        if lost
        else f"PITR coverage of the last {days} is unknown"
    )


def missing_seconds(data: Fields) -> float:
    """Return the number of seconds in the PITR window that cannot be restored."""
    at = real(data.get("at")) or 0.0
    begin = at - (real(mapping(data.get("promise")).get("days")) or 0.0) * DAY
    return sum(max(0.0, end - max(start, begin)) for start, end, _why in gaps(data))


def gaps(data: Fields) -> tuple[tuple[float, float, str], ...]:
    """Return the start, end and cause of each PITR gap. An open gap ends at the catalogue's time."""
    found = []
    for gap in map(mapping, sequence(data.get("gaps"))):
        start, end = real(gap.get("start")), real(gap.get("end"))
        if start is not None:
            found.append((start, end if end is not None else real(data.get("at")) or start, str(gap.get("why") or "")))
    return tuple(found)


def fulls(data: Fields) -> tuple[Mapping[str, Any], ...]:
    """Return the full backups, oldest first."""
    return tuple(map(mapping, sequence(data.get("fulls"))))


def failed_schedules(data: Fields) -> tuple[Mapping[str, Any], ...]:
    """Return the schedules whose last full backup failed."""
    return tuple(map(mapping, sequence(data.get("failed"))))


def _failure(failure: Fields) -> str:
    times = real(failure.get("times")) or 1
    often = f"failed {times:g} times, first" if times > 1 else "failed"
    return f"The full backup {failure.get('schedule')} {often} at {utc(failure.get('since'))}: {failure.get('why')}"


def job_lines(data: Fields, now: float) -> tuple[str, ...]:
    """Return a line for each backup, restore, verification or upload that is under way."""
    return tuple(
        f"{_capitalize(job.get('kind'))}, {'paused' if job.get('paused') else 'running'} for"
        f" {format_duration(age(job.get('since'), now), coarse=True)}: {job.get('line')}"
        for job in map(mapping, sequence(data.get("jobs")))
    )


def copy_lines(data: Fields, now: float) -> tuple[str, ...]:
    """Return a line for each restored copy. It has production data, and stays until an operator removes it."""
    return tuple(
        f"Restored copy as of {each.get('moment')} in {each.get('directory')}, made"
        f" {format_duration(age(each.get('since'), now), coarse=True)} ago. To remove it, run the playbook"
        " point_in_time with mysql_ha_restore_state=absent, and that directory as mysql_ha_restore_into."
        for each in map(mapping, sequence(data.get("copies")))
    )


def count_damaged(data: Fields) -> int:
    """Count the repository parts that cannot be read or restored."""
    return len(sequence(data.get("damages"))) + sum(bool(full.get("problem")) for full in fulls(data))


def failed_verifications(data: Fields) -> tuple[Mapping[str, Any], ...]:
    """Return the full backups whose last restore verification did not pass, and likewise the off-site copy."""
    offsite = {**offsite_history.verification(data), "name": "The off-site copy"}
    return tuple(full for full in (*fulls(data), offsite) if full.get("verdict") not in ("", None, PASS))


def last_full(data: Fields) -> Optional[float]:
    """Return when the newest restorable full backup finished."""
    done = [real(full.get("finished_at")) for full in fulls(data) if not full.get("problem")]
    return max((at for at in done if at is not None), default=None)


def last_verified(data: Fields) -> Optional[float]:
    """Return when a backup last passed restore verification."""
    proven = [real(full.get("proven_at")) for full in fulls(data)]
    return max((at for at in proven if at is not None), default=None)


def archiver_lag(cluster: Fields, now: float) -> Optional[float]:
    """Return the binlog archiver's lag in seconds, plus the time for which the backup host has been unreachable."""
    known = mapping(cluster.get("backups"))
    given = real(mapping(catalogue(cluster).get("stream")).get("behind_s"))
    unreachable = age(known.get("known_at"), now) if known.get("trouble") else 0.0
    return None if given is None else given + (unreachable or 0.0)


def _facts(cluster: Fields, data: Fields, now: float) -> Iterator[tuple[str, str]]:
    taken, proven = last_full(data), last_verified(data)
    yield "last full backup", f"{format_duration(age(taken, now), coarse=True)} ago" if taken is not None else "none"
    yield "last verified", f"{format_duration(age(proven, now), coarse=True)} ago" if proven is not None else "never"
    stream = mapping(data.get("stream"))
    late = archiver_lag(cluster, now)
    state = str(stream.get("state") or "")
    state_suffix = "" if state in ("", "streaming") else f", {state}"
    yield "binlog archiver", f"lag {format_duration(late, coarse=True)}{state_suffix}" if late is not None else "none"
    offsite = mapping(data.get("offsite"))
    if offsite:
        left = real(offsite.get("behind"))
        through = f"complete until {utc(offsite['through'])}" if real(offsite.get("through")) else "nothing yet"
        yield "off-site", f"{through}, {left:g} pending" if left else through
    rpo, limit = offsite_rpo.measured(cluster, now), offsite_rpo.limit(cluster)
    if rpo is not None:
        shown = "unlimited" if math.isinf(rpo) else format_duration(rpo)
        yield "off-site RPO", f"{shown} (limit {format_duration(limit)})" if limit else shown
    yield from offsite_history.facts(data, now)
