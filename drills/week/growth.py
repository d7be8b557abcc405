"""The measured series, and the rule that tells growth from noise and warm-up. Pure.

The first quarter of a series is warm-up. The rest is cut into three windows, whose medians ignore the peaks of single
faults. A series grows if its last median exceeds the first by more than the tolerance, and it rose in both steps: one
step is a thread pool or a cache that has filled late. A rise of three tolerances is growth in any shape.
"""

from __future__ import annotations

import statistics
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from drills.week import record as names
from drills.week.record import Incident, Record

Point = tuple[float, float]

WARM_UP, WINDOWS, LEAST_POINTS = 0.25, 3, 3
_RETENTION_SETTLES = 600.0


@dataclass(frozen=True)
class Limit:
    """The tolerance is ``absolute`` plus the share ``relative`` of the first median.

    :param per_fault: what each fault may add by design. :param warm_up: its least duration in seconds.
    """

    absolute: float
    relative: float = 0.0
    per_fault: float = 0.0
    warm_up: float = 0.0


@dataclass(frozen=True)
class Window:
    start: float
    end: float
    median: float


@dataclass(frozen=True)
class Series:
    """``windows``: empty if it is not judged. ``judged_as``: how their values differ from ``points``."""

    topic: str
    subject: str
    unit: str
    points: Sequence[Point]
    limit: Limit | None
    windows: Sequence[Window] = ()
    judged_as: str = ""

    @property
    def rise(self) -> float:
        return self.windows[-1].median - self.windows[0].median

    @property
    def tolerance(self) -> float:
        return self.limit.absolute + self.limit.relative * abs(self.windows[0].median) if self.limit else 0.0

    @property
    def grows(self) -> bool:
        if not self.windows:
            return False
        first, middle, last = (each.median for each in self.windows)
        is_steady = min(middle - first, last - middle) > self.tolerance / 5
        return self.rise > self.tolerance * (1 if is_steady else 3)

    @property
    def summary(self) -> str:
        if not self.windows:
            return "too few points to judge" if self.limit else "not judged"
        unit = f" {self.unit}".rstrip()
        return f"{self.rise:+.2f}{unit}{self.judged_as}, tolerance {self.tolerance:.3g}{unit}"


_PROCESSES = (names.MANAGER, names.KEEPERS, names.ARCHIVER)
_SAMPLED: Sequence[tuple[str, str, str, Limit | None]] = (
    *((names.MEMORY, each, "MiB", Limit(2.0, 0.05)) for each in _PROCESSES),
    *((names.THREADS, each, "", Limit(4.0)) for each in _PROCESSES),
    *((names.DESCRIPTORS, each, "", Limit(6.0)) for each in _PROCESSES),
    # Failover journals and rejoin archives are evidence, and never removed.
    (names.DISK, names.CONTROL_FILES, "MiB", Limit(1.0, per_fault=0.03)),
    (names.DISK, names.DATABASE_FILES, "MiB", Limit(2.0, per_fault=0.03)),
    # Each of three sidecars fills a file of 16 MiB before it deletes the previous one.
    (names.DISK, names.WITNESS_FILES, "MiB", Limit(48.0)),
    (names.DISK, names.BINLOG_ARCHIVE, "MiB", Limit(8.0, warm_up=_RETENTION_SETTLES)),
    (names.DISK, names.FULL_BACKUPS, "", Limit(2.0, warm_up=_RETENTION_SETTLES)),
    # Each holds the ledger, which grows with every commit.
    (names.DISK, names.FULL_BACKUP_SIZE, "MiB", None),
)


def cut_into_windows(points: Sequence[Point], warm_up: float = 0.0) -> list[Window]:
    """Return the windows after the warm-up, or none if there are too few points."""
    start = max(points[-1][0] * WARM_UP, warm_up) if points else 0.0
    settled = [each for each in points if each[0] >= start]
    if len(settled) < WINDOWS * LEAST_POINTS:
        return []
    parts = (settled[len(settled) * n // WINDOWS : len(settled) * (n + 1) // WINDOWS] for n in range(WINDOWS))
    return [Window(part[0][0], part[-1][0], statistics.median(value for _at, value in part)) for part in parts]


def collect_series(record: Record) -> list[Series]:
    return [
        *_sampled(record),
        _of_promotions(record, "write outage", Limit(1.0), lambda each: each.outage or 0.0),
        _of_promotions(record, "procedure", Limit(0.3), _procedure_seconds),
    ]


def _sampled(record: Record) -> Iterator[Series]:
    for topic, subject, unit, limit in _SAMPLED:
        samples = [each for each in record.samples if subject in each.values.get(topic, {})]
        points = [(each.at, each.values[topic][subject]) for each in samples]
        if limit is None:
            yield Series(topic, subject, unit, points, None)
            continue
        net = [(each.at, each.values[topic][subject] - limit.per_fault * each.faults) for each in samples]
        judged_as = f" beyond {limit.per_fault:g} {unit} a fault" if limit.per_fault else ""
        yield Series(topic, subject, unit, points, limit, cut_into_windows(net, limit.warm_up), judged_as)


def _procedure_seconds(incident: Incident) -> float:
    return float(incident.promotions[0]["ended_at"] - incident.promotions[0]["at"])


def _of_promotions(record: Record, subject: str, limit: Limit, read: Callable[[Incident], float]) -> Series:
    """Compare each with the median of its kind: a stall takes ten times as long as a crash."""
    moved = [each for each in record.incidents if each.promotions and each.outage is not None]
    usual = {one.kind: statistics.median(read(each) for each in moved if each.kind == one.kind) for one in moved}
    windows = cut_into_windows([(each.at, read(each) - usual[each.kind]) for each in moved])
    points = [(each.at, read(each)) for each in moved]
    return Series(names.FAILOVER, subject, "s", points, limit, windows, " for the same kind of fault")
