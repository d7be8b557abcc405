"""The checks of the week. Pure."""

from __future__ import annotations

import itertools
import statistics
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from drills.core.checks import Check, check
from drills.week.growth import Series
from drills.week.record import DESCRIPTORS, DISK, FAILOVER, MEMORY, THREADS, Record

GROWTH = {
    MEMORY: "Memory does not grow",
    THREADS: "The number of threads does not grow",
    DESCRIPTORS: "The number of descriptors does not grow",
    DISK: "Disk use does not grow",
    FAILOVER: "Failover time does not grow",
}
TITLES = {
    "faults": "Enough faults were injected",
    "operator": "No single fault needed an operator",
    "processes": "The manager, the keepers and the archiver were never restarted",
    "jobs": "Backups, retention, renewals and log rotation ran throughout",
    **GROWTH,
    "journals": "Old journals do not delay a failover",
    "archive": "The archived binlog has every transaction",
    "rows": "Every acknowledged row is on every server",
    "round": "The run was completed",
}
LONG_RUN = 60.0
"""Minutes from which everything must be judged. A shorter run leaves out what it has too few points for."""
FAULTS_IN_TWO_HOURS = 100
LONGEST_JOB_PAUSE = 900.0
JOURNALS_WITHIN = 0.5


def judge_week(record: Record, series: Sequence[Series]) -> list[Check]:
    """Return the checks of what has been recorded so far."""
    errors = [f"{each.kind} at {each.at:.0f} s: {each.error}" for each in record.incidents if each.error]
    return [
        _check_faults(record),
        _check_operator(record),
        _check_processes(record),
        _check_jobs(record),
        *_check_growth(record, series),
        *_check_journals(record),
        check("round", errors + record.errors, f"{record.elapsed / 60:.0f} minutes"),
    ]


def _check_faults(record: Record) -> Check:
    count = sum(not each.error for each in record.incidents)
    wanted = int(record.minutes * FAULTS_IN_TWO_HOURS / 120 if record.minutes >= LONG_RUN else record.minutes / 2)
    said = f"{count} faults, {sum(len(each.promotions) for each in record.incidents)} changes of primary"
    return check("faults", [f"{said}; {wanted} faults are required"] * (count < wanted), said, seen=count > 0)


def _check_operator(record: Record) -> Check:
    needed = [
        f"fault {number}, {each.kind} on {each.host or 'no host'}: {each.operator}"
        for number, each in enumerate(record.incidents, 1)
        if each.operator
    ]
    said = f"{len(needed)} interventions after {len(record.incidents)} faults"
    return check("operator", [said, *needed] if needed else [], said, seen=bool(record.incidents))


def _check_processes(record: Record) -> Check:
    pids: dict[str, list[int]] = {}
    for sample in record.samples:
        for name, pid in sample.pids.items():
            pids.setdefault(name, []).append(pid)
    wrong = [
        f"{name} had the PIDs {', '.join(map(str, dict.fromkeys(seen)))}"
        for name, seen in pids.items()
        if len(set(seen)) > 1 or not seen[0]
    ]
    said = f"{len(pids)} processes kept their PIDs in {len(record.samples)} samples"
    return check("processes", wrong, said, seen=len(record.samples) > 1)


def _check_jobs(record: Record) -> Check:
    wrong = []
    for name, times in record.jobs.items():
        pause = max(later - earlier for earlier, later in itertools.pairwise([0.0, *sorted(times), record.elapsed]))
        if not times:
            wrong.append(f"{name}: never")
        elif pause > LONGEST_JOB_PAUSE:
            wrong.append(f"{name}: not for {pause / 60:.0f} minutes")
    said = ", ".join(f"{name}: {len(times)}" for name, times in record.jobs.items())
    said += f"; failed attempts: {len(record.job_failures)}"
    return check("jobs", wrong + record.job_failures[-3:] if wrong else [], said, seen=bool(record.jobs))


def _check_growth(record: Record, series: Sequence[Series]) -> Iterator[Check]:
    for topic in GROWTH:
        own = [each for each in series if each.topic == topic and each.limit]
        judged = [each for each in own if each.windows]
        if judged or record.minutes >= LONG_RUN:
            yield check(
                topic,
                [f"{each.subject}: {each.summary}" for each in own if each.grows],
                "; ".join(f"{each.subject}: {each.summary}" for each in own),
                seen=record.minutes < LONG_RUN or judged == own,
            )


def seconds_in_journals(recovery: Mapping[str, Any]) -> float | None:
    """Return the time between the first poll and the lock, in which a run searches the journals and begins its own."""
    for earlier, later in itertools.pairwise(recovery["phases"]):
        if (earlier["name"], later["name"]) == ("observe", "lock"):
            return float(later["start_ms"] - earlier["start_ms"] - earlier["duration_ms"]) / 1000
    return None


def _check_journals(record: Record) -> Iterator[Check]:
    found = (seconds_in_journals(each) for incident in record.incidents for each in incident.promotions)
    times = [each for each in found if each is not None]
    if times or record.minutes >= LONG_RUN:
        median = statistics.median(times or [0.0])
        said = f"a median of {median:.3f} s in {len(times)} runs; the bound is {JOURNALS_WITHIN:g} s"
        yield check("journals", [said] * (median > JOURNALS_WITHIN), said, seen=bool(times))
