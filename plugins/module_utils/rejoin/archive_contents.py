# SPDX-License-Identifier: BSD-2-Clause
"""Summarize rejoin archives for the operator who must decide whether to give their transactions up."""

from __future__ import annotations

import collections
import os

from ..binlog import archive
from ..binlog.rows_json import ROW
from ..errors import HaError
from ..files.durable_file import read_json_or_empty
from ..server.schema import SCHEMA

_TABLES_SHOWN = 10


def describe(directories: str) -> str:
    """Return a sentence with the changes by table, or an empty string if an archive's rows cannot be read.

    :param directories: the archives, separated by a comma and a space.
    """
    paths = directories.split(", ")
    manifests = [read_json_or_empty(os.path.join(each, archive.MANIFEST_NAME)) for each in paths]
    if not directories or not all(each.get("rows") for each in manifests):
        return ""
    try:
        # The manifest counts row events, and one event can hold many rows.
        rows = collections.Counter(
            f"{entry['schema']}.{entry['table']}"
            for path, manifest in zip(paths, manifests)
            for entry in archive.objects(path, manifest)
            if entry["kind"] == ROW and entry["schema"] != SCHEMA
        )
    except HaError:
        return ""
    parts = [f"{count} row changes in {name}" for name, count in rows.most_common(_TABLES_SHOWN)]
    if len(rows) > _TABLES_SHOWN:
        parts.append(f"changes in {len(rows) - _TABLES_SHOWN} more tables")
    if statements := sum(each["rows"]["statements"] for each in manifests):
        parts.append(f"{statements} statements")
    if undecoded := sum(len(each["rows"]["undecoded"]) for each in manifests):
        parts.append(f"{undecoded} transactions that are NOT in rows.jsonl (read them with mysqlbinlog)")
    return f"The archive has {', '.join(parts) or f'no application data, only rows of {SCHEMA} such as heartbeats'}."
