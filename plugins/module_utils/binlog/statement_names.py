# SPDX-License-Identifier: BSD-2-Clause
"""Tokenize a logged statement and parse its object names, following MySQL's lexer. Pure.

There is no grammar. A name that cannot be parsed yields no result, never a partial name.
"""

from __future__ import annotations

import re
from typing import NamedTuple, Optional, Sequence

from ..sql_text import unquote

_WORD = re.compile(r"[\w$\x80-\U0010ffff]+", re.ASCII)


class TableName(NamedTuple):
    """A qualified table name. ``table`` is empty for a whole schema."""

    schema: str
    table: str


def name_at(tokens: Sequence[str], index: int, schema: str) -> tuple[Optional[TableName], int]:
    """Return the table name at a token index (None if it cannot be parsed), and the index after it."""
    first = part_at(tokens, index)
    if tokens[index + 1 : index + 2] == ["."]:
        second = part_at(tokens, index + 2)
        return (TableName(first, second) if first and second else None), index + 3
    # An all-digit word is a name only after a dot.
    if not first or not schema or tokens[index].isdecimal():
        return None, index
    return TableName(schema, first), index + 1


def part_at(tokens: Sequence[str], index: int) -> str:
    """Return the unquoted or backtick-quoted identifier at an index, else empty. Double quotes may mean a string."""
    token = tokens[index] if index < len(tokens) else ""
    if token[:1] == "`":
        return unquote(token) if token[-1:] == "`" else ""
    return token if _WORD.fullmatch(token) else ""


def names_at(tokens: Sequence[str], index: int, schema: str, between: Sequence[str]) -> tuple[TableName, ...]:
    """Parse a list of table names, separated by words in ``between``, that ends the statement.

    Return an empty tuple unless the whole list can be parsed.
    """
    found = []
    while True:
        named, index = name_at(tokens, index, schema)
        if named is None:
            return ()
        found.append(named)
        word = tokens[index].upper() if index < len(tokens) else ""
        if word not in between:
            return tuple(found) if word in ("", ";", "RESTRICT", "CASCADE") else ()
        index += 1
