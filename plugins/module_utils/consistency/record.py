# SPDX-License-Identifier: BSD-2-Clause
"""Record a check's verdicts on the primary, where routing and elections find them."""

from __future__ import annotations

from typing import Iterable, Mapping

from ..server import differing_tables
from ..server.differing_tables import Entry
from ..server.session import Session
from .findings import DIFFERENT, PASS, SNAPSHOT, WHOLE, TableResult


def verdicts(results: Iterable[TableResult], uuids: Mapping[str, str]) -> tuple[set[Entry], set[Entry]]:
    """Return the tables that differ, and those that are identical in every row. Pure."""
    different, identical = set(), set()
    for each in (result for result in results if result.replica in uuids):
        entry = Entry(uuids[each.replica], each.schema, each.table)
        if each.verdict == DIFFERENT and each.difference_count:
            different.add(entry)
        elif each.verdict == PASS and each.mode in (WHOLE, SNAPSHOT) and each.covered == 1:
            identical.add(entry)
    return different, identical - different


def record(primary: Session, results: Iterable[TableResult], uuids: Mapping[str, str], *, within: float) -> None:
    different, identical = verdicts(results, uuids)
    known = differing_tables.read(primary, within=within)
    differing_tables.add(primary, different - known, within=within)
    differing_tables.remove(primary, identical & known, within=within)
