# SPDX-License-Identifier: BSD-2-Clause
"""The catalogue: the full backups, the time ranges that can be restored, and the state of the PITR window. Pure.

The PITR window (``promise``) is a number of days within which any second can be restored. It is met (``kept``), not met
since some time (``broken``), or longer than the backup history (``young``). If it is not met, the fix is reported with
it.
"""

from __future__ import annotations

import dataclasses
from typing import Any, Mapping, Optional, Sequence

from ..coerce import utc
from ..gtid import EMPTY
from . import unappliable
from .contents import Contents, Damage, FullBackup, Offsite
from .coverage import RestorableRange, TimeRange, clip, in_production, ranges_by_timeline, uncovered_ranges, union
from .lineage import Lineage
from .schedule import Failed

FORMAT = 1
DAY = 86400.0
KEPT, YOUNG, BROKEN = "kept", "young", "broken"
STATES = (KEPT, YOUNG, BROKEN)

MAX_LAG_S = 60.0
"""Tolerated lag of the binlog archiver in seconds: the newest transactions are in transit, not missing."""
STATUS_TIMEOUT_S = 15.0
"""The archiver writes its status about once a second. After this many seconds without one, it counts as down."""
SILENT = "silent"
_TAKE_BACKUP = "Take a full backup now"


@dataclasses.dataclass(frozen=True)
class Gap:
    """A time range that cannot be restored. ``end``: None while it is still open. ``mend``: how to fix it."""

    start: float
    end: Optional[float]
    why: str
    mend: str = ""


@dataclasses.dataclass(frozen=True)
class PitrWindow:
    """The PITR window: any second of the last ``days`` can be restored. ``mend``: how to fix it.

    :param since: when it entered this state.
    :param until: when it will be met without intervention; None if it is met, or will not be without intervention.
    """

    days: float
    state: str
    since: Optional[float] = None
    until: Optional[float] = None
    why: str = ""
    mend: str = ""

    @property
    def needs_backup(self) -> bool:
        return self.mend.startswith(_TAKE_BACKUP)


@dataclasses.dataclass(frozen=True)
class BackupEntry:
    """A full backup. ``start`` to ``end``: the range that can be restored from it; None if it has a problem.

    ``proven_at``: when it last passed restore verification; ``verdict``: the result of the last attempt.
    ``timeline``: the one on which it was taken; ``serves``: those that can be restored from it.
    ``signed``: its manifest has a signature, which every restore verifies.
    """

    name: str
    method: str
    source: str
    server_version: str
    finished_at: float
    size: int
    start: Optional[float] = None
    end: Optional[float] = None
    proven_at: Optional[float] = None
    verdict: str = ""
    problem: str = ""
    timeline: int = 1
    serves: tuple[int, ...] = ()
    signed: bool = False


@dataclasses.dataclass(frozen=True)
class TimelineEntry:
    """A timeline, in production from ``start`` (None for the first) to ``end`` (None for the current one).

    :param parent: the timeline that it was restored from, as of ``restored_to`` (None if unknown); 0 for the first.
    :param skipped: the number of the parent's transactions that it skipped.
    :param discarded: the number of its transactions that the current timeline does not have.
    :param inferred: the cluster was rebuilt by hand.
    :param covered: the restorable part of its time in production.
    """

    number: int
    parent: int
    start: Optional[float]
    end: Optional[float]
    restored_to: Optional[float]
    skipped: int
    discarded: int
    inferred: bool
    covered: tuple[TimeRange, ...]


@dataclasses.dataclass(frozen=True)
class ArchiverState:
    """State of the binlog archiver.

    ``said_at``: time of its last status; ``through``: the time up to which the archived binlog is complete;
    ``behind_s``: the age of that time.
    """

    state: str
    source: str
    said_at: float
    through: float
    behind_s: float
    message: str = ""


@dataclasses.dataclass(frozen=True)
class Catalogue:
    """The catalogue of a repository. Times are Unix times. Backups and gaps are ordered oldest first.

    :param failed: schedules whose last full backup failed.
    :param covered: the times that can be restored, each on the timeline that was in production then.
    :param timeline: the current one of ``timelines``.
    """

    cluster: str
    at: float
    promise: PitrWindow
    covered: tuple[TimeRange, ...]
    gaps: tuple[Gap, ...]
    fulls: tuple[BackupEntry, ...]
    stream: Optional[ArchiverState]
    damages: tuple[Damage, ...]
    failed: tuple[Failed, ...] = ()
    offsite: Optional[Offsite] = None
    timeline: int = 1
    timelines: tuple[TimelineEntry, ...] = ()

    def as_json(self) -> dict[str, Any]:
        return {"format": FORMAT, **dataclasses.asdict(self)}


def catalogue(contents: Contents, days: float, now: float) -> Catalogue:
    """Build the catalogue of a repository at time ``now``. ``days`` is the PITR window."""
    lineage = Lineage(contents)
    ranges = {n: unappliable.limit(contents, n, each) for n, each in ranges_by_timeline(contents).items()}
    serving = {number: in_production(each.values(), *lineage.period(number)) for number, each in ranges.items()}
    found = tuple(reach for each in serving.values() for reach in each)
    covered = union(reach.span for reach in found)
    streaming = _streaming(contents, now)
    gaps = _gaps(contents, covered, found, streaming, now - days * DAY, now)
    first = min((span.start for span in (*covered, *_expired_ranges(contents, now - days * DAY))), default=None)
    return Catalogue(
        cluster=contents.cluster,
        at=now,
        promise=_pitr_window(days, first, gaps, streaming, now),
        covered=covered,
        gaps=gaps,
        fulls=tuple(_entry(full, lineage.of_backup(full), ranges) for full in _in_order(contents.fulls)),
        stream=streaming,
        damages=contents.damages,
        failed=contents.failed,
        offsite=_with_rpo(contents.offsite, now),
        timeline=lineage.current,
        timelines=tuple(_timeline_entry(lineage, number, each) for number, each in serving.items()),
    )


def _timeline_entry(lineage: Lineage, number: int, ranges: Sequence[RestorableRange]) -> TimelineEntry:
    timeline, successor = lineage.timelines[number], lineage.successor(number)
    own = (lineage.streamed(number) | successor.discarded) - timeline.base if successor else EMPTY
    return TimelineEntry(
        number=number,
        parent=timeline.parent,
        start=timeline.at if timeline.parent else None,
        end=successor.at if successor else None,
        restored_to=timeline.restored_to or None,
        skipped=len(timeline.skipped),
        discarded=len(own - lineage.timelines[lineage.current].base),
        inferred=timeline.inferred,
        covered=union(reach.span for reach in ranges),
    )


def _with_rpo(offsite: Optional[Offsite], now: float) -> Optional[Offsite]:
    """Add the off-site RPO. It is measured here, so that it grows when the process that writes the status is dead."""
    if offsite is None or not offsite.through:
        return offsite
    return dataclasses.replace(offsite, rpo_s=max(0.0, now - offsite.through))


def _in_order(fulls: Sequence[FullBackup]) -> list[FullBackup]:
    return sorted(fulls, key=lambda full: (full.manifest.finished_at, full.name))


def _entry(full: FullBackup, timeline: int, ranges: Mapping[int, Mapping[str, RestorableRange]]) -> BackupEntry:
    spans = {number: each[full.name].span for number, each in ranges.items() if full.name in each}
    manifest = full.manifest
    last = max(full.proofs, key=lambda proof: proof.at, default=None)
    return BackupEntry(
        name=manifest.name,
        method=manifest.method,
        source=manifest.source,
        server_version=manifest.server_version,
        finished_at=manifest.finished_at,
        size=manifest.size,
        start=min((span.start for span in spans.values()), default=None),
        end=max((span.end for span in spans.values()), default=None),
        proven_at=full.proven_at,
        verdict=last.verdict if last else "",
        problem=full.problem,
        timeline=timeline,
        serves=tuple(spans),
        signed=bool(manifest.signature),
    )


def _streaming(contents: Contents, now: float) -> Optional[ArchiverState]:
    status = contents.status
    if status is None:
        return None
    silent = now - status.at > STATUS_TIMEOUT_S
    return ArchiverState(
        state=SILENT if silent else status.state,
        source=status.source,
        said_at=status.at,
        through=status.through,
        behind_s=max(0.0, now - status.through),
        message=status.message,
    )


def _expired_ranges(contents: Contents, until: float) -> tuple[TimeRange, ...]:
    """Return the ranges that expired backups covered, up to ``until``. After that only existing backups count."""
    found = (clip(TimeRange(gone.start, gone.end), gone.start, until) for gone in contents.gone)
    return tuple(span for span in found if span is not None)


# --- gaps ------------------------------------------------------------------------------------------------------------
def _gaps(
    contents: Contents,
    covered: Sequence[TimeRange],
    found: Sequence[RestorableRange],
    streaming: Optional[ArchiverState],
    window: float,
    now: float,
) -> tuple[Gap, ...]:
    known = union((*covered, *_expired_ranges(contents, window)))
    if not known:
        return ()
    gaps = []
    for uncovered in uncovered_ranges(known, known[0].start, now):
        still_open = uncovered.end >= now
        if still_open and uncovered.end - uncovered.start <= MAX_LAG_S:
            continue
        limiting = next((reach for reach in found if reach.span.end == uncovered.start and reach.why), None)
        default_reason = (
            "the binlog archiver is not making progress"
            if still_open and _is_stalled(streaming)
            else "no full backup precedes the archived binlog"
        )
        why, mend = (limiting.why, limiting.mend) if limiting is not None else (default_reason, "")
        gaps.append(Gap(uncovered.start, None if still_open else uncovered.end, why, mend))
    return tuple(gaps)


def _is_stalled(streaming: Optional[ArchiverState]) -> bool:
    return streaming is None or streaming.behind_s > MAX_LAG_S


# --- the PITR window -------------------------------------------------------------------------------------------------
def _pitr_window(
    days: float, first: Optional[float], gaps: Sequence[Gap], streaming: Optional[ArchiverState], now: float
) -> PitrWindow:
    """Evaluate the PITR window.

    A gap breaks it from the gap's start until its end is ``days`` old. The time before ``first`` is not covered either,
    but the only remedy for that is to wait.
    """
    if first is None:
        return PitrWindow(days, BROKEN, why="there is no restorable full backup", mend=f"{_TAKE_BACKUP}.")
    length = days * DAY
    ends = [(now if gap.end is None else gap.end) + length for gap in gaps]
    full_window_at = first + length
    in_window = [gap for gap, end in zip(gaps, ends) if end > now]
    if not in_window:
        if full_window_at > now:
            return PitrWindow(days, YOUNG, first, full_window_at, f"the backups begin at {utc(first)}")
        return PitrWindow(days, KEPT, max((full_window_at, *ends)))
    since = in_window[0].start
    for gap, end in reversed(list(zip(gaps, ends))):
        if gap.start < since <= end:
            since = gap.start
    last = in_window[-1]
    if last.mend:
        return PitrWindow(days, BROKEN, since, None, last.why, last.mend)
    if last.end is not None:
        until = max(full_window_at, *ends)
        mend = f"This gap cannot be closed. Without another gap, the PITR window is met again from {utc(until)}."
        return PitrWindow(days, BROKEN, since, until, last.why, mend)
    if _is_stalled(streaming):
        mend = "Get the binlog archiver running again: journalctl -u lossless-mysql-ha-stream shows why it stopped."
        return PitrWindow(
            days, BROKEN, since, None, last.why, f"{mend} If transactions are missing by then, take a full backup now."
        )
    return PitrWindow(days, BROKEN, since, None, last.why, f"{_TAKE_BACKUP}: PITR is possible again from it.")
