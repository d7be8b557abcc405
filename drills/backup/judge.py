"""Checks of the backup drills. Pure. A check is {name, holds, said}, as in ``comeback/judge.py``."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from drills.core.checks import Check, check

TITLES = {
    "broke": "The planned faults were injected",
    "identical": "Each archived binlog file is byte-identical to the source's",
    "complete": "Every transaction of the source is present",
    "kept_word": "Everything reported as durable survived kill -9",
    "verified": "Verification of the archived binlog finds no problem",
    "listed": "A full backup is listed once it is complete; an interrupted one is never listed",
    "cleared": "An interrupted backup leaves no files behind",
    "back": "Exactly the rows from before the DROP are restored",
    "restored": "The backup was restored, replicated from the primary, and was compared row by row",
    "busy": "The cluster kept half of its sustainable rate",
    "continued": "A verification that used up its time budget continues where it stopped",
    "spared": "A comparison with a replica reads no table on the primary",
    "noticed": "An unrecoverable gap is reported and recorded",
    "beside": "The staging table has exactly the rows of the target time",
    "untouched": "The live table is unchanged until an operator chooses an action",
    "merged": "The lost rows are restored, and later writes are preserved",
    "swapped": "The dropped table is restored with exactly its rows",
    "everywhere": "The table is identical on every replica",
    "nobody": "No temporary account or partial table is left",
    "schema_absent": "The dropped schema does not exist until an operator chooses an action",
    "schema_rows": "Every member has exactly the rows from before the DROP",
    "schema_definitions": "Every member has exactly the definitions and grants from before the DROP",
    "exact": "The copy has exactly the transactions committed up to the target",
    "refused": "An impossible restore is refused, and leaves no data directory",
    "foretold": "The plan lists later transactions that follow a skipped one",
    "same": "Every table, view and stored program is unchanged or reported as inexact",
    "apart": "The copy listens on no port, does not replicate, and runs no event",
    "round": "The round ran to completion",
}


def broke(wanted: int, done: int, what: str) -> Check:
    return check("broke", [f"{done} of {wanted}"] if done < wanted else [], f"{done} {what}")


def identical(ours: Mapping[str, str], theirs: Mapping[str, str]) -> Check:
    """Compare the digests of the files, by file name."""
    wrong = [f"{name} differs" for name, digest in ours.items() if theirs.get(name) != digest]
    return check("identical", wrong, f"{len(ours)} files", seen=bool(ours))


def complete(missing: str) -> Check:
    return check("complete", [f"missing: {missing}"] if missing else [], "none is missing")


def durable_survived(lost: Sequence[str], times: int) -> Check:
    return check("kept_word", [f"lost: {each}" for each in lost], f"killed {times} times", seen=times > 0)


def listed(method: str, first: int, interrupted: int, last: int, trouble: str = "") -> Check:
    """Check how many new backups were listed after the first run, after the killed run, and after the third run."""
    wrong = [f"{method}: {trouble}"] if trouble else []
    if not trouble and (first, interrupted, last) != (1, 0, 1):
        wrong = [
            (f"{method}: {first} listed after the first run, {interrupted} more after the kill, {last} more at the end")
        ]
    return check("listed", wrong, f"{method}: taken, killed, taken again")


def cleared(method: str, left: Sequence[str]) -> Check:
    return check("cleared", [f"{method}: {name} was left behind" for name in left], f"{method}: nothing")


def back(rows: int, found: str) -> Check:
    """Check the restored rows. ``found``: the row count, the number of correct rows, and the highest id."""
    wrong = [f"{rows} rows were dropped; restored: {found or 'none'}"] if found != f"{rows} {rows} {rows}" else []
    return check("back", wrong, f"{rows} rows", seen=rows > 0)


def restored(method: str, report: Mapping[str, Any], trouble: str) -> Check:
    wrong = [f"{method}: {trouble}"] if trouble else []
    rows = report.get("rows_compared", 0)
    if report.get("verdict") != "pass" and not trouble:
        wrong = [f"{method}: {report.get('verdict', 'no report')}"]
    return check("restored", wrong, f"{method}: {rows} rows in {report.get('seconds')} s", seen=bool(rows))


def verified(problems: Sequence[Any]) -> Check:
    return check("verified", [f"{each.file}: {each.why}" for each in problems], "nothing")


def table(name: str, wanted: str, found: str) -> Check:
    """Compare one observation of a table (a checksum, counts or names) under the check name ``name``."""
    summary = found or "nothing"
    return check(name, [f"expected {wanted or 'nothing'}, found {summary}"] if found != wanted else [], summary)


def equal(name: str, what: str, wanted: object, found: object) -> Check:
    return check(name, [f"{what}: expected {wanted}, found {found}"] if found != wanted else [], f"{what}: {found}")


def noticed(reasons: Sequence[str], wanted: str) -> Check:
    summary = ", ".join(reasons) or "nothing"
    return check("noticed", [] if wanted in reasons else [f"expected {wanted}, but the index has {summary}"], summary)
