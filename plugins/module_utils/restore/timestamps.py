# SPDX-License-Identifier: BSD-2-Clause
"""Parse a point in time as people and other programs write it. A spelling with two meanings is refused."""

from __future__ import annotations

import datetime
import re

from ..errors import HaError
from .time_zones import UnclearTime, localize

_MONTHS = (
    *("january", "february", "march", "april", "may", "june"),
    *("july", "august", "september", "october", "november", "december"),
)
_WEEKDAYS = ("monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday")
_EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)
_MAX_LENGTH = 200
_FLAGS = re.IGNORECASE | re.ASCII
_EXAMPLE = "Write it as 2026-12-23 14:00:00 (UTC), 2026-12-23 14:00:00+01:00 or 2026-12-23 14:00:00 Europe/Berlin."
_QUOTE = "On the command line a space ends the value unless it is quoted twice: -e \"VARIABLE='2026-12-23 14:00:00'\"."


def _names(words: tuple[str, ...]) -> str:
    return "|".join(f"{word}|{word[:3]}" for word in words)


_WEEKDAY = re.compile(rf"({_names(_WEEKDAYS)}),? ", _FLAGS)
_MONTH = rf"(?P<month>sept|{_names(_MONTHS)})\.?"
_DAY = r"(?P<day>\d\d?)(?:st|nd|rd|th)?"
_FRACTION = r"(?:[.,](?P<fraction>\d{1,9}))?"
_TIME = rf"(?P<hour>\d\d?):(?P<minute>\d\d)(?::(?P<second>\d\d){_FRACTION})?(?: ?(?P<half>[ap])\.?m\b\.?)?"
_ZONE = r"(?P<zone>(?:[ a-z+\[(-].*)?)"
_DATES = (
    r"(?P<year>\d{4})[-/.](?P<month>\d\d?)[-/.](?P<day>\d\d?)",
    # mysqlbinlog prints a year of two digits.
    r"#?(?P<year>\d\d|\d{4})(?P<month>\d\d)(?P<day>\d\d)",
    rf"{_DAY}\.?[-/ ]{_MONTH}[-/ ](?P<year>\d{{4}})",
    rf"{_MONTH} {_DAY},? (?P<year>\d{{4}})",
    r"(?P<either>\d\d?)[-/.](?P<other>\d\d?)[-/.](?P<year>\d{4})",
)
_LAYOUTS = tuple(
    re.compile(layout, _FLAGS)
    for layout in (
        *(rf"{date}(?:,? |[T_:]| at ){_TIME}{_ZONE}" for date in _DATES),
        # The basic format of ISO 8601, and MySQL's numeric one.
        rf"(?P<year>\d{{4}})(?P<month>\d\d)(?P<day>\d\d)[-T_ ]?(?P<hour>\d\d)(?P<minute>\d\d)(?P<second>\d\d)"
        rf"{_FRACTION}{_ZONE}",
        # ctime(3) and git print the year before the zone, date(1) after it.
        rf"{_MONTH} {_DAY} {_TIME} (?P<year>\d{{4}}){_ZONE}",
        rf"{_MONTH} {_DAY} {_TIME}{_ZONE} (?P<year>\d{{4}})",
        rf"{_DAY} {_MONTH} {_TIME}{_ZONE} (?P<year>\d{{4}})",
    )
)
_UNIX_TIMES = (
    re.compile(rf"@(?P<seconds>\d{{1,11}}){_FRACTION}", _FLAGS),
    # Without the @, only the years 2001 to 2033: other numbers of this length could be a date and a time.
    re.compile(rf"(?P<seconds>1\d{{9}}){_FRACTION}", _FLAGS),
    re.compile(r"@?(?P<seconds>1\d{9})(?P<fraction>(?:\d{3}){1,3})", _FLAGS),
)
_CAUSES = (
    (
        r"[0-9a-f-]{36}:.*",
        "it is a GTID",
        "Give a GTID in mysql_ha_restore_before or mysql_ha_restore_through.",
    ),
    *((date, "it has no time of day", f"{_EXAMPLE} {_QUOTE}") for date in _DATES),
    (rf"{_TIME}{_ZONE}", "it has no date", _EXAMPLE),
    (
        rf"(?:{_MONTH} \d\d?|\d\d? [a-z]+) {_TIME}{_ZONE}",
        "it has no year",
        f"{_EXAMPLE} journalctl prints the year and the offset with -o short-iso-precise.",
    ),
    (
        r"\d\d?[-/.]\d\d?[-/.]\d\d?\b.*",
        "with a year of two digits, the order of year, month and day is ambiguous",
        _EXAMPLE,
    ),
    (
        r"@?[\d.]+",
        "this number is not a Unix time; YAML makes such a number of an unquoted time of day",
        f"{_EXAMPLE} Write a Unix time as @1798034400.",
    ),
    (r"(?:now|today|yesterday)\b.*|.* ago|-\d+ ?[a-z]+", "a relative time would change with each run", _EXAMPLE),
)
"""Incomplete spellings: the pattern, the cause and the next step."""


def parse(text: str) -> int:
    """Return microseconds since the epoch. The default time zone is UTC, as in the output of ``mysql-ha backups``.

    Nanoseconds are rounded down, so that no later transaction is included.

    :raises HaError: ``restore_target_unclear``.
    """
    try:
        return _parse(" ".join(text.replace("\u2212", "-").split()).strip("'\""))
    except (ValueError, OverflowError) as error:
        raise HaError(
            "restore_target_unclear",
            f"cannot use {text[:_MAX_LENGTH]!r} as a point in time: {error}",
            evidence={"until": text[:_MAX_LENGTH]},
            next_step=error.next_step if isinstance(error, UnclearTime) else _EXAMPLE,
        ) from error


def _parse(text: str) -> int:
    if len(text) > _MAX_LENGTH:
        raise ValueError("it is too long")
    if re.fullmatch(r"\d{8}T\d{6}Z-\w+", text):
        raise UnclearTime("it is the name of a full backup", "Select a backup with mysql_ha_restore_backup.")
    if text[:1] + text[-1:] in ("[]", "()"):
        text = text[1:-1]
    for pattern in _UNIX_TIMES:
        if found := pattern.fullmatch(text):
            return int(found["seconds"]) * 1_000_000 + _microseconds(found["fraction"])
    weekday = _WEEKDAY.match(text)
    rest = text[weekday.end() :] if weekday else text
    found = next(filter(None, (layout.fullmatch(rest) for layout in _LAYOUTS)), None)
    if found is None:
        for incomplete, cause, next_step in _CAUSES:
            if re.fullmatch(incomplete, rest, _FLAGS):
                raise UnclearTime(cause, next_step)
        raise UnclearTime("its format is unknown", f"{_EXAMPLE} {_QUOTE}")
    local = _local_time(found.groupdict(""))
    actual = _WEEKDAYS[local.weekday()]
    if weekday and not actual.startswith(weekday[1].lower()):
        raise UnclearTime(f"{local.date()} is a {actual.title()}", "Correct the date or the day of the week.")
    return (localize(local, found["zone"]) - _EPOCH) // datetime.timedelta(microseconds=1)


def _microseconds(fraction: str) -> int:
    return int((fraction or "").ljust(6, "0")[:6])


def _local_time(fields: dict[str, str]) -> datetime.datetime:
    year = int(fields["year"]) + (2000 if len(fields["year"]) == 2 else 0)
    hour = int(fields["hour"])
    if fields.get("half"):
        if not 1 <= hour <= 12:
            raise ValueError("with AM or PM, the hour must be from 1 to 12")
        hour = hour % 12 + (12 if fields["half"].lower() == "p" else 0)
    time = datetime.time(hour, int(fields["minute"]), int(fields["second"] or 0), _microseconds(fields["fraction"]))
    return datetime.datetime.combine(datetime.date(year, *_month_and_day(year, fields)), time)


def _month_and_day(year: int, fields: dict[str, str]) -> tuple[int, int]:
    if "either" not in fields:
        month = fields["month"].lower()
        number = int(month) if month.isdigit() else [name[:3] for name in _MONTHS].index(month[:3]) + 1
        return number, int(fields["day"])
    low, high = sorted((int(fields["either"]), int(fields["other"])))
    if 0 < low < high <= 12:
        raise UnclearTime(
            "the order of day and month is ambiguous",
            f"Write the date as {year}-{low:02}-{high:02} ({_MONTHS[low - 1].title()}) or"
            f" {year}-{high:02}-{low:02} ({_MONTHS[high - 1].title()}).",
        )
    return low, high
