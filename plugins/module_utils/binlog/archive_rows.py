# SPDX-License-Identifier: BSD-2-Clause
"""An archive's ``rows.jsonl``: the row changes and statements of its transactions, in the format of ``rows_json``.

The raw events are the authoritative copy; the rows only make them readable. So the archive is still created if rows
cannot be decoded or do not fit on the disk: the transaction is listed with the reason and has no lines.
"""

from __future__ import annotations

import dataclasses
import hashlib
import json
import os
from typing import Any, BinaryIO, Iterator, Mapping, Sequence

from ..errors import HaError
from . import events, log_file
from .changes import all_changes, changes
from .files import BinlogFile
from .rows import Decoder, LoggedStatement
from .rows_json import ROW, line_of

ROWS_NAME = "rows.jsonl"


@dataclasses.dataclass(frozen=True)
class Written:
    """Summary of the written file.

    :param rows: number of row changes; ``statements``: number of statements.
    :param undecoded: transactions without lines, each as ``{"gtid", "code", "why"}``.
    """

    size: int
    sha256: str
    rows: int
    statements: int
    undecoded: tuple[Mapping[str, str], ...]

    def as_result(self) -> dict[str, Any]:
        return {"file": ROWS_NAME, **dataclasses.asdict(self), "undecoded": [dict(each) for each in self.undecoded]}


NOTHING: Mapping[str, Any] = {"file": "", "size": 0, "sha256": "", "rows": 0, "statements": 0, "undecoded": []}
"""The summary for an archive without this file: a format 1 archive, or one that does not exist yet."""


class _Writer:
    """Line writer that can roll back to a mark."""

    def __init__(self, stream: BinaryIO, limit: int) -> None:
        self._stream = stream
        self._limit = limit
        self._digest = hashlib.sha256()
        self._size = 0
        self._counts = {True: 0, False: 0}

    def put(self, line: bytes, *, is_row: bool) -> None:
        if self._size + len(line) > self._limit:
            raise HaError(
                "no_space",
                "not enough disk space for the decoded rows",
                evidence={"limit": self._limit},
                next_step="The raw events are archived. Free disk space, and read them with mysqlbinlog --verbose.",
            )
        self._stream.write(line)
        self._digest.update(line)
        self._size += len(line)
        self._counts[is_row] += 1

    def mark(self) -> tuple[Any, int, dict[bool, int]]:
        return self._digest.copy(), self._size, dict(self._counts)

    def roll_back_to(self, mark: tuple[Any, int, dict[bool, int]]) -> None:
        self._digest, self._size, self._counts = mark
        self._stream.seek(self._size)
        self._stream.truncate()

    def done(self, undecoded: Sequence[Mapping[str, str]]) -> Written:
        counts = self._counts
        return Written(self._size, self._digest.hexdigest(), counts[True], counts[False], tuple(undecoded))


def write(
    stream: BinaryIO, log: BinlogFile, transactions: Sequence[Mapping[str, Any]], *, limit: int
) -> tuple[Written, tuple[int, ...]]:
    """Decode the transactions in an archive's binlog file and write their lines.

    :param transactions: manifest entries with ``gtid``, ``archive_start``, and ``start`` and ``end`` in the source
        file.
    :param limit: the maximum number of bytes to write.
    :returns: the summary, and the number of lines for each transaction (-1 if it could not be decoded).
    """
    writer = _Writer(stream, limit)
    decoder = Decoder()
    undecoded: list[Mapping[str, str]] = []
    lines: list[int] = []
    position = len(events.MAGIC)
    for each in transactions:
        start = each["archive_start"]
        end = start + each["end"] - each["start"]
        for _description in log.contents(position, start):
            pass
        position = end
        mark = writer.mark()
        count = 0
        try:
            for item in changes(log, start, end, decoder):
                writer.put(line_of(each["gtid"], item), is_row=not isinstance(item, LoggedStatement))
                count += 1
        except HaError as error:
            if error.code == "binlog_unreadable":
                raise
            writer.roll_back_to(mark)
            decoder = Decoder()
            undecoded.append({"gtid": each["gtid"], "code": error.code, "why": error.message})
            count = -1
        lines.append(count)
    return writer.done(undecoded), tuple(lines)


def digest(path: str) -> tuple[str, int]:
    """Return the SHA-256 and size of a file's plain content."""
    found = hashlib.sha256()
    size = 0
    with log_file.reading(path) as stream:
        while True:
            piece = stream.read(1 << 20)
            if not piece:
                return found.hexdigest(), size
            found.update(piece)
            size += len(piece)


def verify(path: str, written: Written) -> str:
    """Verify the written file by reading it back. Return the mismatch, or an empty string if there is none."""
    counts = {True: 0, False: 0}
    try:
        with log_file.reading(path) as stream:
            for line in stream:
                counts[json.loads(line)["kind"] == ROW] += 1
    except (ValueError, KeyError, TypeError) as error:
        return f"a line is not a valid row or statement object: {error}"
    if (counts[True], counts[False]) != (written.rows, written.statements):
        return f"{counts[True]} rows and {counts[False]} statements, not {written.rows} and {written.statements}"
    if digest(path) != (written.sha256, written.size):
        return "SHA-256 mismatch"
    return ""


def objects(directory: str, manifest: Mapping[str, Any], log_name: str) -> Iterator[Mapping[str, Any]]:
    """Yield the objects in an archive's ``rows.jsonl``. If it has no such file, decode its binlog instead.

    :raises HaError: ``rows_unreadable``; for a format 1 archive, also decoding errors.
    """
    if "rows" not in manifest:
        with BinlogFile.open(os.path.join(directory, log_name)) as log:
            for located in all_changes(log):
                yield json.loads(line_of(located.gtid, located.item))
        return
    path = os.path.join(directory, ROWS_NAME)
    try:
        with log_file.reading(path) as stream:
            for line in stream:
                yield _object(line)
    except (OSError, ValueError) as error:
        raise HaError(
            "rows_unreadable",
            f"cannot read {path}: {error}",
            evidence={"path": path},
            next_step="Verify the archive's checksums, and archive again from the binlog.",
        ) from error


def _object(line: bytes) -> Mapping[str, Any]:
    found = json.loads(line)
    if not isinstance(found, dict):
        raise ValueError("a line is not a JSON object")
    return found
