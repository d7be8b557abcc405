# SPDX-License-Identifier: BSD-2-Clause
"""Read a table's layout from a server.

Its queries of information_schema take far longer than comparing a small table. Once a session has read many layouts,
it recognizes a known one by SHOW CREATE TABLE: the same table again, or its twin in another customer's schema.
"""

from __future__ import annotations

import dataclasses
import re
import weakref
from typing import Optional

from ..server.session import Session, StatementFailed
from ..sql_text import identifier
from .layout import COLUMNS, UNIQUE_KEYS, Layout, layout_of

MANY = 100
MOST_CACHED = 1000
_IS_TABLE = "SELECT TABLE_TYPE AS kind FROM information_schema.TABLES WHERE TABLE_SCHEMA = %s AND TABLE_NAME = %s"
_COUNTER = re.compile(rb"(?m)^(\) .*?ENGINE=\w+) AUTO_INCREMENT=\d+")


@dataclasses.dataclass
class _Cache:
    reads: int = 0
    layouts: dict[bytes, Layout] = dataclasses.field(default_factory=dict)


_caches: weakref.WeakKeyDictionary[Session, _Cache] = weakref.WeakKeyDictionary()


def shape_of(create_table: bytes) -> bytes:
    """Return the output of SHOW CREATE TABLE without the table's name and its AUTO_INCREMENT counter."""
    return _COUNTER.sub(rb"\1", create_table.partition(b"\n")[2])


def read_layout(session: Session, named: tuple[str, str], *, within: float) -> Optional[Layout]:
    """Return the table's definition on this server; None if it does not exist or is a view."""
    cache = _caches.setdefault(session, _Cache())
    cache.reads += 1
    shape = _read_shape(session, named, within) if cache.reads > MANY else b""
    if shape in cache.layouts:
        return cache.layouts[shape]
    if session.one(_IS_TABLE, named, within=within).get("kind") != "BASE TABLE":
        return None
    found = layout_of(session.query(COLUMNS, named, within=within), session.query(UNIQUE_KEYS, named, within=within))
    if shape and found and shape == _read_shape(session, named, within):
        if len(cache.layouts) >= MOST_CACHED:
            cache.layouts.popitem()
        cache.layouts[shape] = found
    return found


def _read_shape(session: Session, named: tuple[str, str], within: float) -> bytes:
    """Return the shape of a table's definition (``shape_of``), or b"" if it cannot be determined.

    That is the case if the name is not a table, or if the definition contains ``?``, which may stand for any character
    that the server could not print.
    """
    try:
        row = session.one(f"SHOW CREATE TABLE {'.'.join(map(identifier, named))}", within=within)
    except StatementFailed as error:
        if error.code != "sql_error":
            raise
        return b""
    text = str(row.get("Create Table", ""))
    return b"" if "?" in text else shape_of(text.encode())
