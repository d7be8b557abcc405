# GNU General Public License v3.0+ (see COPYING or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Convert the spellings of a maintenance window to the one that the manager reads. Pure."""

from __future__ import annotations

import datetime
import re
from typing import Any

from . import values
from .nested_values import InvalidEntry, Record, Text, line
from .values import InvalidValue

_DAYS = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
_TIME_OF_DAY = re.compile(r"([01]?[0-9]|2[0-3]|24(?=:00)):([0-5][0-9])(?::00)? ?(?:Z|UTC)?")
_MOMENT = re.compile(r"(\d{4}-\d\d?-\d\d?)[T ](\d\d?:\d\d?)(:\d\d?)?(?:\.0+)? ?(?:Z|UTC|([+-]\d\d:?\d\d))?")
_EXPECTED = 'a time of day in UTC such as "22:00", or a date and time such as "2026-11-21T22:00:00Z"'


def _time(value: Any) -> str:
    text = str(value).strip().upper()
    # YAML reads 22:00 as 1320, and 22:00:00 as 79200.
    if isinstance(value, int) and value >= 60:
        minutes = value // 60 if value >= 3600 and not value % 60 else value
        text = f"{minutes // 60}:{minutes % 60:02d}"
    if found := _TIME_OF_DAY.fullmatch(text):
        return f"{int(found[1]) % 24:02d}:{found[2]}"
    if not (found := _MOMENT.fullmatch(text)):
        raise InvalidValue(_EXPECTED)
    try:
        complete = f"{found[1]} {found[2]}{found[3] or ':00'}{found[4] or 'Z'}"
        moment = datetime.datetime.strptime(complete, "%Y-%m-%d %H:%M:%S%z").astimezone(datetime.timezone.utc)
    except (ValueError, OverflowError):
        raise InvalidValue(_EXPECTED) from None
    return moment.strftime("%Y-%m-%dT%H:%M:%SZ")


def _day_number(word: str) -> int:
    for number, day in enumerate(_DAYS):
        if len(word) >= 3 and day.startswith(word.lower()):
            return number
    raise InvalidValue(f"days such as sat, Sunday or mon-fri, unlike {word!r}")


def _days(value: Any) -> list[str]:
    found = []
    for entry in values.names()(value):
        ends = [_day_number(word.strip()) for word in re.split(r"-|\.\.", entry, maxsplit=1)]
        found += [_DAYS[(ends[0] + step) % 7][:3] for step in range((ends[-1] - ends[0]) % 7 + 1)]
    return found


def _reason(value: Any) -> str:
    return line(" ".join(values.label(value).split()))


def _require_days(window: dict[str, Any]) -> dict[str, Any]:
    if _TIME_OF_DAY.fullmatch(window["from"]) and not window.get("days"):
        raise InvalidEntry((), "has a time of day but no days; add them, such as days: mon-sun, or give dates")
    return window


WINDOW = Record(
    {"reason": _reason, "from": Text(_time), "until": Text(_time), "days": _days},
    ("reason", "from", "until"),
    _require_days,
)
