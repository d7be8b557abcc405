# SPDX-License-Identifier: BSD-2-Clause
"""Decide whether selected tables can be restored without the rest of a full backup.

They must have their own files in the backup and no dependencies. A table with a foreign key needs its parent, because
cascades change its rows without appearing in the binlog. A table affected by a statement since the backup needs
whatever that statement depended on. In both cases everything is restored.
"""

from __future__ import annotations

import re
from typing import Callable, Iterator, Optional, Sequence

from ..backup.full.dump_accounts_and_programs import ACCOUNTS, TABLESPACES
from ..backup.full.logical import DUMP
from ..backup.manifest import MYDUMPER, File, Manifest
from ..backup.packing import plain_name
from ..binlog.events import Gtid
from ..binlog.statement_names import TableName
from ..binlog.transaction_scanner import MAX_KEPT_BYTES, TransactionScanner
from .backup_files import BackupFiles
from .search import SearchCriteria, affects_table

_TABLE_FILES = re.compile(r"-schema(?:-triggers)?\.sql|(?:\.\d{5,})?\.sql")
_COMMON_FILES = re.compile(r"metadata|.*-schema-create\.sql")
_FOREIGN_KEY = b"FOREIGN KEY"
_PIECE = 1 << 20


def stored_names(full: Manifest, tables: Sequence[TableName]) -> tuple[TableName, ...]:
    """Return the names as the backup's source stores them: in lower case with ``lower_case_table_names``."""
    folds = str(full.settings.get("lower_case_table_names", "0")) == "1"
    return tuple(TableName(each.schema.lower(), each.table.lower()) if folds else each for each in tables)


def files_for_tables(full: Manifest, tables: Sequence[TableName]) -> tuple[File, ...]:
    """Return the dump files that these tables need; empty if the backup has no per-table files or lacks a table."""
    if full.method != MYDUMPER or not tables:
        return ()
    dump = {plain_name(file.path)[len(DUMP) + 1 :]: file for file in full.files if file.path.startswith(f"{DUMP}/")}
    found = [file for name, file in dump.items() if _COMMON_FILES.fullmatch(name)]
    found += [file for file in full.files if plain_name(file.path) in (ACCOUNTS, TABLESPACES)]
    for table in tables:
        prefix = f"{table.schema}.{table.table}"
        if f"{prefix}-schema.sql" not in dump:
            return ()
        found += [
            file for name, file in dump.items() if name.startswith(prefix) and _TABLE_FILES.fullmatch(name, len(prefix))
        ]
    return tuple(found)


def have_foreign_keys(backup: BackupFiles, files: Sequence[File]) -> bool:
    """Return whether any of these tables has a foreign key.

    :raises HaError: see ``Backup.pieces``.
    """
    definitions = [file for file in files if plain_name(file.path).endswith("-schema.sql")]
    return any(_FOREIGN_KEY in b"".join(backup.pieces(file)) for file in definitions)


def only_row_events(
    paths: Sequence[str], tables: Sequence[TableName], in_backup: Callable[[Optional[Gtid]], bool]
) -> bool:
    """Return whether only row events affect these tables, ignoring transactions that are already in the backup.

    :raises HaError: see ``Heads.read``.
    """
    for path in paths:
        heads = TransactionScanner()
        for head in heads.read(_pieces(path)):
            if not head.statements or in_backup(heads.event(head.data).gtid):
                continue
            if head.length > MAX_KEPT_BYTES or any(
                affects_table(head, heads, SearchCriteria(table)) for table in tables
            ):
                return False
    return True


def _pieces(path: str) -> Iterator[bytes]:
    with open(path, "rb") as file:
        while piece := file.read(_PIECE):
            yield piece
