# SPDX-License-Identifier: BSD-2-Clause
"""Compare every definition of a restored copy with the primary's.

The consistency check compares only what decides how rows are compared: column types and unique keys. A replica may
have other indexes on purpose, but a restored backup must have the same objects in every respect.
"""

from __future__ import annotations

from collections import Counter
from typing import Any, Callable, Iterable, Mapping, Optional, Sequence

from ..backup import definitions
from ..backup.definitions import Definition
from ..binlog.statement_names import TableName
from ..consistency import findings
from ..consistency.failures import CHANGED
from ..consistency.findings import TableResult
from ..consistency.tables import select_tables

DIFFERS = findings.DEFINITION_DIFFERS
UNREADABLE = "definition_unreadable"
_ROUNDS = 4
_NAMED = 3

Key = tuple[str, str, str]
Reader = Callable[[Optional[Sequence[str]]], Iterable[Definition]]
"""Reads the definitions in these schemas, or in all."""


def compare(
    primary: Reader,
    copy: Reader,
    catch_up: Callable[[], object],
    *,
    name: str,
    include: Sequence[str] = (),
    exclude: Sequence[str] = (),
    physical: bool,
    in_schemas: Optional[Sequence[str]] = None,
) -> list[TableResult]:
    """Return a result for each object that is not known to be the same.

    DDL may run meanwhile. A difference counts only if both servers show the same two definitions in two rounds.

    :param catch_up: waits until the copy has the primary's transactions.
    :param name: of the copy, for the results.
    :param physical: the backup is a copy of files, so it also has what cannot be read exactly.
    :param in_schemas: None for all.
    """

    def read(reader: Reader, schemas: Optional[Sequence[str]]) -> dict[Key, Definition]:
        return {
            each.key: each
            for each in reader(schemas)
            if select_tables([TableName(each.schema, each.table or each.name)], include, exclude)
        }

    results: list[TableResult] = []
    suspects: dict[Key, list[str]] = {}
    for number in range(_ROUNDS):
        schemas = sorted({key[1] for key in suspects}) if number else in_schemas
        expected = read(primary, schemas)
        catch_up()
        found = read(copy, schemas)
        previous, suspects = suspects, {}
        for key in sorted(previous if number else {*expected, *found}):
            pair = expected.get(key), found.get(key)
            result = _result(*pair, name, physical)
            if result is None:
                continue
            digests = [each.digest if each else "" for each in pair]
            if previous.get(key) == digests:
                results.append(result)
            else:
                suspects[key] = digests
        if not suspects:
            break
    for kind, schema, changing in suspects:
        why = f"{kind.lower()} {schema}.{changing} kept changing during the comparison"
        results.append(TableResult(schema, changing, name, findings.WHOLE, CHANGED.verdict, CHANGED.code, why))
    return results


def _result(
    expected: Optional[Definition], found: Optional[Definition], name: str, physical: bool
) -> Optional[TableResult]:
    either = expected or found
    # No dump can recreate a view that the primary cannot open; the backup has warned of it.
    if either is None or (expected and expected.broken):
        return None
    what = definitions.difference(expected, found)
    where = (either.schema, either.name, name, findings.WHOLE)
    unread = expected.inexact if expected and found else ()
    # A difference proves nothing if only the copy could be read exactly; neither does a match after a dump.
    unproven = (found is not None and found.inexact != unread) if what else not physical
    if unread and unproven:
        why = f"{either.title} cannot be compared exactly: {unread[0]}"
        return TableResult(*where, findings.SKIPPED, UNREADABLE, why, covered=0.0)
    return TableResult(*where, findings.SCHEMA_DIFFERS, DIFFERS, f"{either.title} {what}") if what else None


def add_to_report(report: Mapping[str, Any], results: Sequence[TableResult]) -> dict[str, Any]:
    """Return the consistency check's report with these results. Pure."""
    tables = [*report["tables"], *(each.as_result() for each in results)]
    counts = {
        **report["counts"],
        "differences": report["counts"]["differences"] + sum(each.code == DIFFERS for each in results),
        "by_verdict": dict(Counter(each["verdict"] for each in tables)),
    }
    verdict = findings.worst([report["verdict"], *(each.verdict for each in results)])
    return {**report, "verdict": verdict, "tables": tables, "counts": counts}


def summary(report: Mapping[str, Any]) -> str:
    """Return the first findings about definitions, to follow the report's headline; empty if there are none."""
    found = [each["why"] for each in report["tables"] if each["code"] in (DIFFERS, UNREADABLE)]
    return f" In the copy, {'; '.join(found[:_NAMED])}." if found else ""
