# SPDX-License-Identifier: BSD-2-Clause
"""Summarize rejoin archives for the operator who must decide whether to give their transactions up."""

from __future__ import annotations

import collections
import os

from ..binlog.archive import MANIFEST_NAME
from ..files.durable_file import read_json_or_empty
from ..server.schema import SCHEMA

_TABLES_SHOWN = 10


def describe(directories: str) -> str:
    """Return a sentence with the changes by table, or an empty string if an archive has no decoded rows.

    :param directories: the archives, separated by a comma and a space.
    """
    manifests = [read_json_or_empty(os.path.join(each, MANIFEST_NAME)) for each in directories.split(", ")]
    if not directories or not all(each.get("rows") for each in manifests):
        return ""
    rows: collections.Counter[str] = collections.Counter()
    for table in (table for each in manifests for table in each["tables"] if table["schema"] != SCHEMA):
        rows[f"{table['schema']}.{table['table']}"] += table["write"] + table["update"] + table["delete"]
    parts = [f"{count} row changes in {name}" for name, count in rows.most_common(_TABLES_SHOWN)]
    if len(rows) > _TABLES_SHOWN:
        parts.append(f"changes in {len(rows) - _TABLES_SHOWN} more tables")
    if statements := sum(each["rows"]["statements"] for each in manifests):
        parts.append(f"{statements} statements")
    if undecoded := sum(len(each["rows"]["undecoded"]) for each in manifests):
        parts.append(f"{undecoded} transactions that are NOT in rows.jsonl (read them with mysqlbinlog)")
    return f"The archive has {', '.join(parts) or f'no application data, only rows of {SCHEMA} such as heartbeats'}."
