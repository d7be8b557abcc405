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


def normalize_definition(text: str) -> str:
    """Normalize a type, an expression or SHOW CREATE output.

    Remove version-dependent spellings and the AUTO_INCREMENT counter, which may legitimately differ. Quoted strings and
    identifiers are unchanged.
    """
    parts = _QUOTED.split(text)
    parts[::2] = [_COUNTER.sub("", _WIDTH.sub(r"\1", _UTF8.sub(r"\1utf8mb3", part))) for part in parts[::2]]
    return "".join(parts)
