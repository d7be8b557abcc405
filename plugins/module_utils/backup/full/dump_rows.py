# SPDX-License-Identifier: BSD-2-Clause
r"""Count the rows per table in the output of mysqldump and mydumper. Pure: bytes in, counts out.

Neither tool writes a literal line break in a value: both escape it as ``\n``.
"""

from __future__ import annotations

import re
from collections import Counter

_NAME = rb"`((?:[^`]|``)+)`"
_USE = re.compile(rb"USE " + _NAME + rb";")
_INSERT = re.compile(rb"INSERT INTO " + _NAME + rb"(?: \((?:" + _NAME + rb"(?:, )?)+\))? VALUES ")
# Written so that an unterminated value fails immediately, without backtracking.
_VALUE_ENDS = re.compile(rb"[^'\\]*(?:\\.[^'\\]*)*'", re.DOTALL)
_VALUE = re.compile(rb"'" + _VALUE_ENDS.pattern, re.DOTALL)
_DATA = re.compile(r"(?P<schema>[^.]+)\.(?P<table>.+?)(?:\.\d{5,})?\.sql")
_NO_ROWS = re.compile(r".*-schema(?:-create|-post|-triggers|-view)?\.sql")
_LONGEST_HEAD = 1 << 20
"""Maximum bytes of an INSERT before its first value: 4096 columns of 64 characters."""


class MysqldumpRowCounter:
    """Row counter for mysqldump output, fed in chunks. ``rows`` has the counts by schema and table."""

    def __init__(self) -> None:
        self.rows: Counter[tuple[str, str]] = Counter()
        self.complete = False
        self._schema = ""
        self._table = ""
        self._in_value = False
        """Whether the last chunk ended inside a quoted value."""
        self._carry = b""

    def feed(self, chunk: bytes) -> None:
        data, self._carry = self._carry + chunk, b""
        at = 0
        while at < len(data):
            end = data.find(b"\n", at)
            line_complete = end >= 0
            line = data[at : end if line_complete else len(data)]
            at = end + 1 if line_complete else len(data)
            if self._table:
                self._values(line, line_complete)
            elif not self._parse_line_start(line, line_complete):
                self._carry = line
            if line_complete:
                self._table, self._in_value = "", False

    def _parse_line_start(self, line: bytes, line_complete: bool) -> bool:
        """Parse the start of a line, and return whether enough of it has arrived to classify it."""
        if line.startswith(b"INSERT INTO "):
            head = _INSERT.match(line)
            if head is None:
                return line_complete or len(line) > _LONGEST_HEAD
            self._table = _text(head[1])
            self._values(line[head.end() :], line_complete)
            return True
        if not line_complete:
            return len(line) > _LONGEST_HEAD
        used = _USE.match(line)
        if used:
            self._schema = _text(used[1])
        self.complete = line.startswith(b"-- Dump completed") or (self.complete and not line)
        return True

    def _values(self, line: bytes, line_complete: bool) -> None:
        if self._in_value:
            end = _VALUE_ENDS.match(line)
            if end is None:
                self._carry_backslash(line, line_complete)
                return
            line = line[end.end() :]
            self._in_value = False
        bare = _VALUE.sub(b"", line)
        begun = bare.find(b"'")
        if begun >= 0:
            self._in_value = True
            # The value continues in the next chunk; only its last byte can matter.
            self._carry_backslash(bare[begun + 1 :], line_complete)
            bare = bare[:begun]
        self.rows[self._schema, self._table] += bare.count(b"(")

    def _carry_backslash(self, line: bytes, line_complete: bool) -> None:
        """Carry a trailing backslash over to the next chunk: it escapes the byte after it."""
        slashes = len(line) - len(line.rstrip(b"\\"))
        if not line_complete and slashes % 2:
            self._carry = b"\\"


class MydumperRowCounter:
    """Row counter for mydumper files, fed in chunks, possibly one thread per file.

    In 0.10 each row starts a line and is followed by a separator. In later releases it follows one and ends the line.
    """

    def __init__(self) -> None:
        self._files: dict[str, tuple[int, bytes]] = {}
        """By file: the rows so far, and the last byte."""

    def feed(self, name: str, chunk: bytes) -> None:
        rows, last = self._files.get(name, (0, b"\n"))
        rows += chunk.count(b"\n(") + chunk.count(b")\n") + (last + chunk[:1] in (b"\n(", b")\n"))
        self._files[name] = rows, chunk[-1:] or last

    @property
    def rows(self) -> Counter[tuple[str, str]]:
        """Return the counts by schema and table, taken from the file names: ``schema.table.00000.sql``."""
        rows: Counter[tuple[str, str]] = Counter()
        for name, (number, _last) in self._files.items():
            found = _DATA.fullmatch(name)
            if found and not _NO_ROWS.fullmatch(name):
                rows[found["schema"], found["table"]] += number
        return rows


def _text(name: bytes) -> str:
    return name.replace(b"``", b"`").decode("utf-8", "replace")
