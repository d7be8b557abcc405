# SPDX-License-Identifier: BSD-2-Clause
"""Quote and tokenize SQL text. Pure. Strings assume that ``sql_mode`` lacks NO_BACKSLASH_ESCAPES."""

from __future__ import annotations

import re
from typing import Iterator

BACKTICKED = r"`[^`]*(?:``[^`]*)*`"
SINGLE_QUOTED = r"'[^'\\]*(?:(?:\\.|'')[^'\\]*)*'"
DOUBLE_QUOTED = SINGLE_QUOTED.replace("'", '"')
_TOKEN = re.compile(
    r"/\*!(?:\d{5,6})?|\*/|/\*.*?(?:\*/|\Z)|(?:#|--(?=[\0- \x7f]|\Z))[^\n]*"
    rf"|{BACKTICKED[:-1]}(?:`|\Z)|{SINGLE_QUOTED[:-1]}(?:'|\Z)|{DOUBLE_QUOTED[:-1]}(?:\"|\Z)"
    r"|[\w$\x80-\U0010ffff]+|\S",
    re.ASCII | re.DOTALL,
)
"""Matches comments; quoted text (to the end, if truncated); words (ASCII letters, digits, ``_``, ``$`` and every
non-ASCII character, including spaces and symbols); and punctuation.
"""


def identifier(name: str) -> str:
    """Quote an identifier for SQL."""
    return "`" + name.replace("`", "``") + "`"


def unquote(backticked: str) -> str:
    return backticked[1:-1].replace("``", "`")


def string_literal(value: object) -> str:
    return "'" + str(value).replace("\\", "\\\\").replace("'", "''") + "'"


def tokens_of(text: str) -> Iterator[str]:
    """Yield the words, quoted text and punctuation. Comments are skipped, except the contents of executable ones."""
    index, executed = 0, False
    while True:
        found = _TOKEN.search(text, index)
        if found is None:
            return
        token, index = found[0], found.end()
        if token == "*/" and not executed:  # a multiplication, possibly followed by the start of a comment
            token, index = "*", index - 1
        if token.startswith("/*!") or token == "*/":
            executed = token != "*/"
        elif not token.startswith(("/*", "--", "#")):
            yield token
