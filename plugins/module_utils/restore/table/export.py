# SPDX-License-Identifier: BSD-2-Clause
"""Export a restored table as an SQL file.

The file creates the table under its ``__restored_`` name, so that loading it overwrites nothing.
"""

from __future__ import annotations

import os
import re
from typing import Callable, NamedTuple

from ...binlog.statement_names import TableName
from ...consistency.queries import Table
from ...errors import HaError, os_error
from ...files import durable_file
from ...server.session import Session
from . import statements
from .checkpoints import TransferCheckpoint
from .definition import TableSnapshot, identifier
from .pages import PAGE_LIMITS, PageLimits, RowReader

_HEAD = """-- {table} as it was at {moment}
SET NAMES utf8mb4;
SET time_zone = '+00:00';
SET sql_mode = 'ALLOW_INVALID_DATES,NO_AUTO_VALUE_ON_ZERO';
{statements}
"""


class ExportFile(NamedTuple):
    """An SQL file to write. ``head``: the text before the rows, which creates the table ``into``."""

    path: str
    head: str
    into: str


def file_of(directory: str, snapshot: TableSnapshot) -> ExportFile:
    """Return the file for a single table."""
    name = snapshot.staging.restored
    create = snapshot.definition.create(snapshot.staging, name, encrypted=False)
    head = head_of(snapshot, f"USE {identifier(snapshot.schema)};\n{create};")
    return ExportFile(os.path.join(directory, f"{file_name(f'{snapshot.schema}.{name}')}.sql"), head, name)


def file_name(name: str) -> str:
    """Return a file name that stays in its directory, whatever characters the name contains."""
    return re.sub(r"[^\w.-]", "_", name, flags=re.ASCII).lstrip(".-")


def export(
    copy: Session,
    table: Table,
    target: ExportFile,
    checkpoint: TransferCheckpoint,
    *,
    paused: Callable[[], bool],
    statement: float,
    bounds: PageLimits = PAGE_LIMITS,
) -> None:
    """Write rows until finished or until ``paused`` returns true. A table without a key is written without pausing.

    :raises HaError: ``restore_place_unusable``; ``recover_row_too_large``.
    """
    path, directory = target.path, os.path.dirname(target.path)
    texts = RowReader(copy, table, bounds, statement=statement)
    into = TableName("", target.into)
    try:
        os.makedirs(directory, mode=0o700, exist_ok=True)
        flags = os.O_WRONLY | os.O_CREAT | os.O_NOFOLLOW | (0 if checkpoint.size else os.O_TRUNC)
        with open(os.open(f"{path}.part", flags, 0o600), "wb") as file:
            file.truncate(checkpoint.size)
            file.seek(checkpoint.size)
            if not checkpoint.size:
                file.write(target.head.encode("utf-8"))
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
        raise unwritable(path, error) from error
    checkpoint.done = True


def unwritable(path: str, error: OSError) -> HaError:
    next_step = "Free disk space there or choose another directory, then export again."
    return os_error("restore_place_unusable", error.filename or path, error, next_step, path=path, errno=error.errno)


def head_of(snapshot: TableSnapshot, create: str) -> str:
    """Return the start of a table's file. ``create``: the statements that create the table."""
    # A line break in a name must not end the SQL comment.
    table = re.sub(r"\s", " ", f"{snapshot.schema}.{snapshot.table}")
    return _HEAD.format(table=table, moment=snapshot.moment, statements=create)
