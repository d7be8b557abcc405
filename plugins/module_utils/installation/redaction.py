# SPDX-License-Identifier: BSD-2-Clause
"""Remove secrets and row values from what goes into a support bundle. Pure.

MySQL quotes values and statements in its messages, and does not escape them. So a line ends at its first quotation
mark, whichever message it is. An event's error and an unsafe statement are not quoted, and have rules of their own.
"""

from __future__ import annotations

import re
from typing import Any, Iterable, Iterator

HIDDEN = "[hidden]"
_SECRET_NAME = re.compile(r"password|passphrase|pwd|secret|token|credential|private|^key$|_key$", re.IGNORECASE)
_FREE_TEXT_NAME = re.compile(r"hook|url|command|environment|remote|assertions|^sql$|^statement$|^init_", re.IGNORECASE)
_VALUE = re.compile(
    r"""(?<!\w)['"{].*|\w+://.*|(?<=password)\b[^.]*[:=].*|(?<=\bStatement: ).*""", re.IGNORECASE | re.DOTALL
)
_EVENT_ERROR = re.compile(r"(Event Scheduler: \[.*?\]\[.*?\] ).*")
_APPLIER_FACTS = re.compile(
    r"(?<=executing transaction ')[0-9a-f-]{36}[\w:]+|(?<=_rows event on table )[^\s;]+|Error_code: (?:MY-)?\d+"
)
_CRASH_LINE = re.compile(
    r"\S+ UTC - mysqld got signal \d+|Signal SIG\w+ | ?#\d+ 0x[0-9a-f]+ |\S+\(.*\) \[0x[0-9a-f]+\]$"
)
_ERROR_LOG_LINE = re.compile(r"\d{4}-\S+ \d+ \[\w+\] \[MY-\d+\] ")
_REPEATED_CRASH_REPORT = " [MY-013951] "
"""At its next start, mysqld writes each line of a crash report again as a message with this code."""
_RECORD_DUMP = re.compile(r"\b(hex|TUPLE|RECORD)\b.*")
_SHORTEST_SECRET = 6


def text(value: str) -> str:
    """Cut a message at its first quotation, URL or password. Keep the GTID, table and codes of a replication error."""
    return _VALUE.sub(lambda cut: f"{HIDDEN} {', '.join(_APPLIER_FACTS.findall(cut[0]))}".rstrip(), value, count=1)


def document(value: Any, name: str = "") -> Any:
    """Redact a JSON value. Those that may hold a secret or a user's SQL are hidden whole."""
    if value and not isinstance(value, (int, float)) and (_SECRET_NAME.search(name) or _FREE_TEXT_NAME.search(name)):
        return HIDDEN
    if isinstance(value, dict):
        return {key: document(each, key) for key, each in value.items()}
    if isinstance(value, list):
        return [document(each) for each in value]
    return text(value) if isinstance(value, str) else value


def secrets_in(value: Any, name: str = "") -> Iterator[str]:
    """Yield the secrets of a configuration file, so that they can be hidden wherever else they appear."""
    if isinstance(value, (dict, list)):
        for key, each in value.items() if isinstance(value, dict) else ((name, each) for each in value):
            yield from secrets_in(each, key)
    elif isinstance(value, str) and len(value) >= _SHORTEST_SECRET and _SECRET_NAME.search(name):
        yield value


def error_log(lines: Iterable[str]) -> Iterator[str]:
    """Yield mysqld's messages, and the signal and stack trace of a crash. The other lines hold statements and rows."""
    for line in lines:
        if _ERROR_LOG_LINE.match(line) and _REPEATED_CRASH_REPORT not in line:
            yield _RECORD_DUMP.sub(HIDDEN, text(_EVENT_ERROR.sub(rf"\1{HIDDEN}", line)))
        elif _CRASH_LINE.match(line):
            yield text(line)


def options(lines: Iterable[str]) -> list[str]:
    pairs = (line.partition("=") for line in lines)
    return [name + equals + document(value, name.strip().replace("-", "_")) for name, equals, value in pairs]
