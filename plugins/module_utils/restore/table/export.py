# SPDX-License-Identifier: BSD-2-Clause
"""Export a restored table as an SQL file.

The file creates the table under its ``__restored_`` name, so that loading it overwrites nothing.
"""

from __future__ import annotations

import os
import re
from typing import Callable

from ... import durable_file
from ...binlog.statement_names import TableName
from ...consistency.queries import Table
from ...errors import HaError
from ...server.session import Session
from . import statements
from .checkpoints import ExportCheckpoint
from .definition import TableSnapshot, identifier
from .pages import PAGE_LIMITS, PageLimits, RowReader

_HEAD = """-- {table} as it was at {moment}
SET NAMES utf8mb4;
SET time_zone = '+00:00';
SET sql_mode = 'ALLOW_INVALID_DATES,NO_AUTO_VALUE_ON_ZERO';
USE {schema};
{create};
"""


def path_of(directory: str, snapshot: TableSnapshot) -> str:
    """Return the path of the export file, which stays in ``directory`` whatever characters the names contain."""
    name = re.sub(r"[^\w.-]", "_", f"{snapshot.schema}.{snapshot.staging.restored}", flags=re.ASCII).lstrip(".-")
    return os.path.join(directory, f"{name}.sql")


def export(
    copy: Session,
    table: Table,
    snapshot: TableSnapshot,
    directory: str,
    checkpoint: ExportCheckpoint,
    *,
    paused: Callable[[], bool],
    statement: float,
    bounds: PageLimits = PAGE_LIMITS,
) -> None:
    """Write rows until finished or until ``paused`` returns true. A table without a key is written without pausing.

    :raises HaError: ``restore_place_unusable``; ``recover_row_too_large``.
    """
    path = path_of(directory, snapshot)
    texts = RowReader(copy, table, bounds, statement=statement)
    into = TableName("", snapshot.staging.restored)
    try:
        os.makedirs(directory, mode=0o700, exist_ok=True)
        flags = os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW | (0 if checkpoint.size else os.O_TRUNC)
        with open(os.open(f"{path}.part", flags, 0o600), "wb") as file:
            file.truncate(checkpoint.size)
            file.seek(checkpoint.size)
            if not checkpoint.size:
                file.write(_head(snapshot).encode("utf-8"))
            for page, rows in texts.pages(checkpoint.after):
                if rows:
                    file.write(f"{statements.insert(into, texts.columns, rows)};\n".encode())
                checkpoint.rows, checkpoint.size, checkpoint.after = (
                    checkpoint.rows + len(rows),
                    file.tell(),
                    page.range.upto,
                )
                if table.key and checkpoint.after is not None and paused():
                    return
            file.flush()
            os.fsync(file.fileno())
        os.replace(f"{path}.part", path)
        durable_file.sync_directory(directory)
    except OSError as error:
        raise HaError(
            "restore_place_unusable",
            f"{error.filename or path}: {error.strerror}",
            evidence={"path": path, "errno": error.errno},
            next_step="Free disk space there or choose another directory, then export again.",
        ) from error
    checkpoint.done = True


def _head(snapshot: TableSnapshot) -> str:
    create = snapshot.definition.create(snapshot.staging, snapshot.staging.restored, encrypted=False)
    # A line break in a name must not end the SQL comment.
    table = re.sub(r"\s", " ", f"{snapshot.schema}.{snapshot.table}")
    return _HEAD.format(table=table, moment=snapshot.moment, schema=identifier(snapshot.schema), create=create)
