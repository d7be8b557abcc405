# SPDX-License-Identifier: BSD-2-Clause
"""Normalize table definitions to the form that current MySQL versions use. Pure.

A server keeps a definition's text from when the table was created. After an in-place upgrade it shows ``int(11)`` and
``utf8`` where a newer replica shows the equivalent ``int`` and ``utf8mb3``.
"""

from __future__ import annotations

import re

_QUOTED = re.compile(
    r"(`[^`]*`|\"(?:[^\"\\]|\\.)*\"|'(?:[^'\\]|\\.)*'|\\'(?:[^\\]|\\\\(?:\\.|[^\\]))*\\')",
    re.DOTALL,
)
"""Quoted identifiers and strings. information_schema shows a string in an expression as ``\\'it\\\\\\'s\\'``."""
_UTF8 = re.compile(r"(?<![\w$])(_?)utf8(?=_[a-z]|(?![\w$]))", re.IGNORECASE)
_WIDTH = re.compile(
    r"(?<![\w$])(?!tinyint\(1\)(?! unsigned))((?:tiny|small|medium|big)?int|year)\(\d+\)(?!(?: unsigned)? zerofill)",
    re.IGNORECASE,
)
"""Integer display width. It matters only with ZEROFILL and for ``tinyint(1)``, a boolean to many clients."""
_COUNTER = re.compile(r" AUTO_INCREMENT=\d+")
_LITERAL = re.compile(r"(?<![\w$])_([a-z0-9]+)(\\'(?:[^\\]|\\\\(?:\\.|[^\\]))*\\')", re.DOTALL)
_CODECS = {
    "utf8mb3": "utf-8",
    "utf8mb4": "utf-8",
    "latin1": "cp1252",
    "latin5": "iso8859-9",
    "koi8r": "koi8-r",
    "koi8u": "koi8-u",
    "ujis": "euc-jp",
}
"""Python's names of character sets, where MySQL's is unknown to it or means another."""


def normalize_expression(text: str) -> str:
    """Normalize a generated column's expression in information_schema, which shows each byte as one character.

    A non-ASCII literal is stored in the client's character set, but SHOW CREATE TABLE converts it to that of the column
    it is combined with. A table that was loaded from a dump therefore has the same characters in other bytes.
    """

    def decode(found: re.Match[str]) -> str:
        if found[2].isascii():
            return found[0]
        try:
            return found[2].encode("iso8859-1").decode(_CODECS.get(found[1], found[1]))
        except (UnicodeError, LookupError):
            return found[0]

    return _LITERAL.sub(decode, normalize_definition(text))


def normalize_definition(text: str) -> str:
    """Normalize a type, an expression or SHOW CREATE output.

    Remove version-dependent spellings and the AUTO_INCREMENT counter, which may legitimately differ. Quoted strings and
    identifiers are unchanged.
    """
    parts = _QUOTED.split(text)
    parts[::2] = [_COUNTER.sub("", _WIDTH.sub(r"\1", _UTF8.sub(r"\1utf8mb3", part))) for part in parts[::2]]
    return "".join(parts)
