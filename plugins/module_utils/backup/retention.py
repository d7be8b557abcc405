# SPDX-License-Identifier: BSD-2-Clause
"""Plan which backups and binlog files have expired. Pure: ``removal`` executes the plan.

Retention keeps the newest ``fulls`` full backups and everything needed to restore any second of the last ``days``; both
if both are set. It also always keeps the last backup that passed restore verification, the newest backup, the last
backup before a gap in which the retention period starts, and all archived binlog that a retained backup needs.

The rules on numbers of backups apply to the current timeline. A replaced timeline stays restorable until its end is
``days`` old; without ``days``, until it is older than the retained backups. What the current one inherits stays.

Weekly, monthly and yearly backups are kept without the binlog after them. What was downloaded for a restore is kept
for some days.

Days are counted back from the newest archived transaction, not from today. So nothing expires because archiving stops
or one host's clock jumps. For a jump on all hosts, see ``retention_period``.
"""

from __future__ import annotations

import dataclasses
import functools
import math
from typing import Collection, Iterable, Mapping, Optional, Sequence, Union

from ..coerce import utc
from ..refusal import Reason, Refusal
from . import long_term, retention_period
from .contents import PASS, Contents, FullBackup, Recalled
from .coverage import ArchivedBinlog, TimeRange, ranges_by_timeline, uncovered_ranges, union
from .index import Closed
from .retention_period import DAY


@dataclasses.dataclass(frozen=True)
class Policy:
    """A retention policy. ``fulls``: minimum number of full backups; ``days``: retention period; 0 disables a rule.

    :param promise: the PITR window in days. Retention must keep at least that much.
    :param weekly: the number of weeks of which one full backup is kept; likewise ``monthly`` and ``yearly``.
    """

    fulls: int = 0
    days: float = 0.0
    promise: float = 0.0
    weekly: int = 0
    monthly: int = 0
    yearly: int = 0


@dataclasses.dataclass(frozen=True)
class ExpiredBackup:
    """An expired full backup, with the time range that it covered."""

    name: str
    span: TimeRange


@dataclasses.dataclass(frozen=True)
class Plan:
    """What to remove, oldest first. ``kept``: the reason for each retained full backup.

    :param standalone: the retained backups that keep no binlog from being removed.
    """

    fulls: tuple[ExpiredBackup, ...]
    files: tuple[Closed, ...]
    kept: Mapping[str, str]
    standalone: frozenset[str] = frozenset()


def policy_errors(policy: Policy) -> tuple[Reason, ...]:
    """Return the reasons why a policy is invalid; empty if it is valid."""
    found = []
    if min(dataclasses.astuple(policy)) < 0:
        found.append(_invalid_policy("a number of backups or days is less than 0", "Set it to 0 or more."))
    elif not policy.fulls and not policy.days:
        found.append(
            _invalid_policy(
                "it keeps neither a number of full backups nor a number of days, so everything would be removed",
                "Set keep_fulls, keep_days, or both.",
            )
        )
    elif policy.promise and policy.days < policy.promise:
        kept = f"keep_days is {policy.days:g}" if policy.days else "keep_days is not set"
        found.append(
            _invalid_policy(
                f"the PITR window (promise_days) is {policy.promise:g} days, but {kept}: backups within it would be"
                " removed",
                f"Set keep_days to {policy.promise:g} or more, or reduce promise_days.",
            )
        )
    return tuple(found)


def _invalid_policy(why: str, next_step: str) -> Reason:
    return Reason("retention_contradicts", f"invalid retention policy: {why}", next_step=next_step)


def plan(contents: Contents, policy: Policy, now: float) -> Union[Plan, Refusal]:
    """Plan what to remove now. Refuse if any part is unreadable: the rest may depend on it."""
    reasons = list(policy_errors(policy))
    reasons += [
        Reason(
            "retention_blind",
            f"nothing is removed while a part of the repository cannot be read: {damage.message}",
            {"part": damage.part, "code": damage.code},
            damage.next_step,
        )
        for damage in contents.damages
    ]
    if reasons:
        return Refusal.of(reasons)
    stream = ArchivedBinlog(contents)
    spans = {
        number: {name: reach.span for name, reach in each.items()}
        for number, each in ranges_by_timeline(contents).items()
    }
    current = spans[stream.timeline]
    if not current:
        return Plan((), (), {})
    kept = _retained(contents, current, policy, now)
    end = min(now, _newest(contents, current))
    start, steady_until = retention_period.find(contents, end, policy.days)
    if not policy.days:
        start = min(current[name].start for name in kept)
    # The current timeline comes first, so that the others reuse its backups.
    live = [number for number in reversed(spans) if stream.lineage.period(number)[1] >= start]
    for number in live if policy.days else live[1:]:
        days = policy.days or math.ceil((now - start) / DAY)
        _retain_period(contents, spans[number], start, now, f"{days:g} days", kept)
    found = _overall_spans(spans.values())
    oldest = min(found[name].start for name in kept)
    for full in contents.fulls:
        if full.problem and full.manifest.finished_at >= oldest:
            kept[full.name] = f"needs attention: {full.problem}"
    retained = [full for full in contents.fulls if full.name in kept and not full.problem]
    held = contents.recalled if now < contents.recalled.until else Recalled()
    files = tuple(file for file in stream.unneeded(retained, live) if (file.epoch, file.file) not in held.files)
    # A period that only a wrong clock has begun must not displace the oldest one.
    wanted = {**_standalone(contents, held, policy, steady_until), **_standalone(contents, held, policy, now)}
    standalone = {name: why for name, why in wanted.items() if name not in kept}
    kept.update(standalone)
    expired = [
        ExpiredBackup(full.name, found.get(full.name, TimeRange(full.manifest.finished_at, full.manifest.finished_at)))
        for full in contents.fulls
        if full.name not in kept
    ]
    return Plan(tuple(sorted(expired, key=lambda each: (each.span, each.name))), files, kept, frozenset(standalone))


def _standalone(contents: Contents, held: Recalled, policy: Policy, now: float) -> dict[str, str]:
    """Return the long-term backups and those downloaded for a restore, each with the reason."""
    choose = functools.partial(
        long_term.choose, now=now, weekly=policy.weekly, monthly=policy.monthly, yearly=policy.yearly
    )
    why = f"downloaded from the off-site copy, and kept until {utc(held.until)}"
    kept = {full.name: why for full in contents.fulls if full.name in held.fulls}
    # A missing file may come back from the off-site copy, and the period may have no other backup.
    kept.update(choose(dataclasses.replace(full, problem="") for full in contents.fulls))
    return {**kept, **choose(contents.fulls)}


def relied_on(contents: Contents, unchecked: Collection[str], policy: Policy, now: float) -> Optional[FullBackup]:
    """Return the next backup whose files must be checked; None if the plan holds even if all these are incomplete."""
    best = plan(contents, policy, now)
    if isinstance(best, Refusal) or not best.fulls:
        return None
    doubtful = [full for full in contents.fulls if full.name in unchecked and full.name in best.kept]
    worst = plan(contents.with_problems({full.name: "unchecked" for full in doubtful}), policy, now)
    if isinstance(worst, Plan) and {each.name for each in best.fulls} <= {each.name for each in worst.fulls}:
        return None
    return min(doubtful, key=lambda full: full.manifest.finished_at, default=None)


def _overall_spans(timelines: Iterable[Mapping[str, TimeRange]]) -> dict[str, TimeRange]:
    """Return the range of each backup over all timelines that it serves."""
    found: dict[str, TimeRange] = {}
    for spans in timelines:
        for name, span in spans.items():
            other = found.get(name, span)
            found[name] = TimeRange(min(span.start, other.start), max(span.end, other.end))
    return found


def _retained(contents: Contents, found: Mapping[str, TimeRange], policy: Policy, now: float) -> dict[str, str]:
    """Return the full backups to retain whatever their age, each with the reason. There is at least one."""
    kept = {name: "dated in the future" for name, span in found.items() if span.start > now}
    usable = [full for full in _newest_first(contents, found) if full.name not in kept]
    kept.update({full.name: f"one of the newest {policy.fulls}" for full in usable[: policy.fulls]})
    if usable:
        kept.setdefault(usable[0].name, "the newest one")
    proven = [full for full in usable if full.proven_at is not None]
    proven = proven or [full for full in usable if any(proof.verdict == PASS for proof in full.proofs)]
    if proven:
        kept.setdefault(proven[0].name, "the last one that passed restore verification")
    return kept


def _retain_period(
    contents: Contents, found: Mapping[str, TimeRange], start: float, now: float, period: str, kept: dict[str, str]
) -> None:
    """Add to ``kept`` the backups that one timeline needs for PITR from ``start`` on. ``period``: for the reasons."""
    usable = _newest_first(contents, found)
    for full in usable:
        span = found[full.name]
        if span.start >= start or start <= full.manifest.finished_at <= now:
            kept.setdefault(full.name, f"younger than {period}")
        elif full.name not in kept and _adds_coverage(span, union(found[n] for n in kept if n in found), start):
            kept[full.name] = f"needed for PITR within the last {period}"
    base = next((full for full in usable if found[full.name].start <= start), None)
    reached = any(found[name].start <= start <= found[name].end for name in kept if name in found)
    if base is not None and contents.epochs and not reached:
        # A gap may close: a lost file is restored, or another source sends what the first had purged.
        kept.setdefault(base.name, f"the last one before the gap in which the last {period} begin")


def _newest_first(contents: Contents, found: Mapping[str, TimeRange]) -> list[FullBackup]:
    usable = [full for full in contents.fulls if full.name in found]
    return sorted(usable, key=lambda full: (found[full.name].start, full.name), reverse=True)


def _newest(contents: Contents, found: Mapping[str, TimeRange]) -> float:
    """Return the commit time of the newest archived transaction, by the source's clock; 0 if there is none."""
    commits = [entry.last / 1e6 for entry in contents.entries if isinstance(entry, Closed) and entry.last][-1:]
    if contents.status is not None and contents.status.durable_at:
        commits.append(contents.status.durable_at / 1e6)
    if contents.epochs:
        return max(commits, default=0.0)
    # Without an archived binlog, use the second newest backup: the newest may have been taken with a wrong clock.
    return sorted(span.start for span in found.values())[-2:][0]


def _adds_coverage(span: TimeRange, others: Sequence[TimeRange], start: float) -> bool:
    """Return whether ``span`` covers any time from ``start`` on that none of the others covers."""
    low = max(span.start, start)
    if low > span.end:
        return False
    if low == span.end:
        return not any(other.start <= low <= other.end for other in others)
    return bool(uncovered_ranges(others, low, span.end))
