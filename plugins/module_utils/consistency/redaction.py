# SPDX-License-Identifier: BSD-2-Clause
"""Redact quoted text in MySQL error messages, since it may be a row value or a whole statement. Pure.

Reports are forwarded and the systemd journal has many readers. The error number, table, transaction and binlog position
are kept. Anything that cannot be distinguished from a value is removed.
"""

from __future__ import annotations

import re

from ..mysql_errors import ER

# The GTID precedes all other quoted text. It is empty or a word for a transaction without a GTID.
_TRANSACTION = re.compile(r"\A([^'\"]*failed executing transaction )'([\w:-]*)'")
# The end of an applier error, after the quoted text. It contains an apostrophe itself.
_APPLIERS_END = re.compile(
    r"(, Error_code: (MY-)?\d{1,6})?(; handler error (HA_ERR_\w+|<unknown>))?"
    r"(; the event's (source|master) log [\w./-]+, end_log_pos \d+)?\Z"
)
_QUOTE = re.compile(r"['\"]")


def redact(message: str, errno: int = 0) -> str:
    """Return the message without the text from its first quote up to a known MySQL message suffix.

    Quotes are not paired, because a value may contain quotes and a truncated message has no closing quote.

    :param errno: the error number, which may end the message in parentheses; 0 if unknown. Messages that quote only
        identifiers are returned unchanged.
    """
    if errno in ER.NAMES_ONLY:
        return message
    number = f" ({errno})" if errno and message.endswith(f" ({errno})") else ""
    text = _TRANSACTION.sub(r"\1\2", message[: len(message) - len(number)], count=1)
    end = _APPLIERS_END.search(text)
    place = end.start() if end else len(text)
    quote = _QUOTE.search(text, 0, place)
    return (f"{text[: quote.start()]}'...'{text[place:]}" if quote else text) + number
