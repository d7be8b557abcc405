# SPDX-License-Identifier: BSD-2-Clause
"""Prometheus metrics of one run's report, for node_exporter's textfile collector. Pure.

Each run (label ``run``) has its own file, which holds only the results of its last execution. An unknown value produces
no sample: an absent sample can be alerted on, a false zero cannot.

The number of series is bounded. Up to ``EVERY`` tables, every result is exported. Above that, only results other than
``pass`` are, most severe first and at most ``MOST``. A separate sample counts the omitted results.

The collector merges the files of all runs and rejects differing HELP texts for one metric. Keep them stable: after an
upgrade, files written by the old and the new version coexist.
"""

from __future__ import annotations

from typing import Iterable, Iterator, Optional, Sequence

from ...coerce import mapping, real
from ...services.prometheus import Labels, Sample, family
from ..findings import BY_SEVERITY, PASS
from .formatting import Fields, entries, passed, severity_rank, table_name

EVERY = 1000
"""Up to this many tables, every table is exported."""
MOST = 5000
"""Maximum number of table results, and of assertions, that are exported."""

Family = tuple[str, str, Iterable[Sample]]
"""Name, help text, samples. All are gauges, because the file is rewritten by every run."""

_PREFIX = "mysql_ha_consistency_"


def render(report: Fields, run: str, last_passed: Optional[float]) -> str:
    """Render the metrics of a report.

    :param last_passed: when this run last passed, including now, in seconds since the epoch; None if never.
    """
    base = _base(str(report.get("cluster")), run)
    return _gauges(_families(report, base, last_passed))


def render_failure(cluster: str, run: str, code: str, now: float, last_passed: Optional[float]) -> str:
    """Render the metrics of a run that could not compare anything. They include no verdict of an earlier run.

    :param code: the code of the ``HaError`` that ended the run.
    """
    base = _base(cluster, run)
    families: tuple[Family, ...] = (
        ("could_not_run", "Why the last run could not compare anything.", [((*base, ("code", code)), 1.0)]),
        ("passed", _PASSED, [(base, 0.0)]),
        ("last_run_timestamp_seconds", _LAST_RUN, [(base, now)]),
        ("last_passed_run_timestamp_seconds", _LAST_PASSED, [(base, last_passed)]),
    )
    return _gauges(families)


_PASSED = "1 when all that was to be compared was compared in the last run, and is the same."
_LAST_RUN = "When the last run began, since the epoch."
_LAST_PASSED = "When the last run that passed began, since the epoch."


def _families(report: Fields, base: Labels, last_passed: Optional[float]) -> Iterator[Family]:
    verdict = report.get("verdict")
    yield "passed", _PASSED, [(base, float(passed(report)))]
    yield (
        "verdict",
        "The verdict of the last run: 1 for the one that holds.",
        [((*base, ("verdict", each)), float(each == verdict)) for each in BY_SEVERITY],
    )
    yield "finished", "1 when the last run came to its end.", [(base, float(report.get("finished") is True))]
    yield "last_run_timestamp_seconds", _LAST_RUN, [(base, real(report.get("started_at")))]
    yield "last_passed_run_timestamp_seconds", _LAST_PASSED, [(base, last_passed)]
    yield "duration_seconds", "How long the last run took.", [(base, real(report.get("seconds")))]
    yield from _counts(report, base)
    yield from _tables(report, base)
    yield from _assertions(report, base)
    yield (
        "replica_verdict",
        "A finding about a whole replica: the verdict that holds.",
        [
            ((*base, ("replica", str(entry.get("replica"))), *_verdict_labels(entry)), 1.0)
            for entry in _listed(_most_severe_first(entries(report, "servers")))
        ],
    )


def _counts(report: Fields, base: Labels) -> Iterator[Family]:
    counts = mapping(report.get("counts"))
    for key, help_text in (
        ("tables", "Tables that were compared in the last run."),
        ("rows", "Rows that were compared in the last run."),
        ("rechecked", "Rows that were looked at again one by one."),
        ("differences", "Differences that were confirmed."),
    ):
        yield key, help_text, [(base, real(counts.get(key)))]
    by_verdict = mapping(counts.get("by_verdict"))
    yield (
        "results",
        "Results of the last run by verdict.",
        [((*base, ("verdict", each)), real(by_verdict.get(each, 0))) for each in BY_SEVERITY] if by_verdict else [],
    )
    covered = [real(entry.get("covered")) for entry in entries(report, "tables")]
    known = [value for value in covered if value is not None]
    yield (
        "covered_ratio",
        "How much of the tables was compared, 0 to 1: the mean of all results.",
        [(base, sum(known) / len(known) if known else None)],
    )


def _tables(report: Fields, base: Labels) -> Iterator[Family]:
    every = entries(report, "tables")
    many = len({table_name(entry) for entry in every}) > EVERY
    selected = [entry for entry in every if entry.get("verdict") != PASS] if many else list(every)
    listed = [(_table_labels(entry, base), entry) for entry in _listed(_most_severe_first(selected))]
    yield (
        "table_passed",
        "1 when the table is the same on the replica, as far as the mode sees.",
        [(labels, float(entry.get("verdict") == PASS)) for labels, entry in listed],
    )
    yield (
        "table_verdict",
        "A table that is no pass: the verdict that holds, and its code.",
        [((*labels, *_verdict_labels(entry)), 1.0) for labels, entry in listed if entry.get("verdict") != PASS],
    )
    for name, key, help_text in (
        ("table_differences", "difference_count", "Differences that were confirmed in the table."),
        ("table_rows", "rows", "Rows of the table that were compared."),
        ("table_rechecked", "rechecked", "Rows of the table that were looked at again one by one."),
        ("table_covered_ratio", "covered", "How much of the table was compared, 0 to 1."),
        ("table_duration_seconds", "seconds", "How long the table took."),
    ):
        yield name, help_text, [(labels, real(entry.get(key))) for labels, entry in listed]
    yield (
        "tables_not_listed",
        "Results of tables that have no line here, for there are too many.",
        [(base, float(len(every) - len(listed)))],
    )


def _assertions(report: Fields, base: Labels) -> Iterator[Family]:
    yield (
        "assertion_passed",
        "1 when the assertion holds on the server.",
        [
            (
                (
                    *base,
                    ("assertion", str(entry.get("name"))),
                    ("replica", str(entry.get("replica"))),
                    ("severity", str(entry.get("severity"))),
                ),
                float(entry.get("verdict") == PASS),
            )
            for entry in _listed(_most_severe_first(entries(report, "assertions")))
        ],
    )


def _most_severe_first(every: Iterable[Fields]) -> list[Fields]:
    return sorted(every, key=lambda entry: -severity_rank(entry.get("verdict")))


def _listed(every: Sequence[Fields]) -> Sequence[Fields]:
    return every[:MOST]


def _base(cluster: str, run: str) -> Labels:
    return (("cluster", cluster), ("run", run))


def _table_labels(entry: Fields, base: Labels) -> Labels:
    return (*base, *((key, str(entry.get(key))) for key in ("schema", "table", "replica", "mode")))


def _verdict_labels(entry: Fields) -> Labels:
    return (("verdict", str(entry.get("verdict"))), ("code", str(entry.get("code") or "")))


def _gauges(families: Iterable[Family]) -> str:
    return "".join(family(f"{_PREFIX}{name}", "gauge", help_text, samples) for name, help_text, samples in families)
