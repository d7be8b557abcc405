# SPDX-License-Identifier: BSD-2-Clause
"""Apply the time zone that follows a timestamp: an offset, an abbreviation or an IANA name."""

from __future__ import annotations

import datetime
import re
import zoneinfo
from typing import Mapping

_UTC = frozenset({"", "Z", "UT", "UTC", "GMT", "ZULU"})
_OFFSET = re.compile(
    r"(?:UTC|GMT)? ?(?P<sign>[+-])(?P<hours>\d\d?)(?::?(?P<minutes>[0-5]\d))?"
    r"(?: [a-z]{1,5}| [+-]\d{2,4}| ?\([^()]*\)| ?\[?(?P<name>[a-z]+/[\w/+-]+)\]?)?",
    re.IGNORECASE | re.ASCII,
)
"""An offset, which some programs follow with the zone's abbreviation or name."""
_MAX_OFFSET = datetime.timedelta(hours=14)
_ABBREVIATIONS: Mapping[str, str] = {
    abbreviation: name
    for name, abbreviations in {
        "Europe/Lisbon": "WET WEST",
        "Europe/Berlin": "CET CEST",
        "Europe/Athens": "EET EEST",
        "Europe/Moscow": "MSK",
        "Africa/Lagos": "WAT",
        "Africa/Maputo": "CAT",
        "Africa/Nairobi": "EAT",
        "Africa/Johannesburg": "SAST",
        "Asia/Karachi": "PKT",
        "Asia/Jakarta": "WIB",
        "Asia/Hong_Kong": "HKT",
        "Asia/Seoul": "KST",
        "Asia/Tokyo": "JST",
        "Australia/Perth": "AWST",
        "Australia/Adelaide": "ACST ACDT",
        "Australia/Sydney": "AEST AEDT",
        "Pacific/Auckland": "NZST NZDT",
        "Pacific/Honolulu": "HST",
        "America/Anchorage": "AKST AKDT",
        "America/Los_Angeles": "PDT",
        "America/Denver": "MST MDT",
        "America/New_York": "EST EDT",
    }.items()
    for abbreviation in abbreviations.split()
}
"""Abbreviations that stand for one offset, and a zone that uses each."""
_AMBIGUOUS: Mapping[str, str] = {
    "AST": "-04:00 (Atlantic) or +03:00 (Arabia)",
    "BST": "+01:00 (Britain) or +06:00 (Bangladesh)",
    "CDT": "-05:00 (North America) or -04:00 (Cuba)",
    "CST": "-06:00 (North America), +08:00 (China) or -05:00 (Cuba)",
    "IST": "+05:30 (India), +01:00 (Ireland) or +02:00 (Israel)",
    "PST": "-08:00 (North America) or +08:00 (Philippines)",
}


class UnclearTime(ValueError):
    """A timestamp that does not identify one point in time. The message is the cause."""

    def __init__(self, cause: str, next_step: str) -> None:
        super().__init__(cause)
        self.next_step = next_step


def localize(local: datetime.datetime, zone: str) -> datetime.datetime:
    """Return the point in time at which clocks in ``zone`` showed ``local``. An empty zone is UTC.

    :raises UnclearTime: there is no such time, or more than one.
    """
    zone = zone.strip()
    if zone[:1] + zone[-1:] in ("[]", "()"):
        zone = zone[1:-1]
    abbreviation = zone.upper()
    if abbreviation in _UTC:
        return local.replace(tzinfo=datetime.timezone.utc)
    if offset := _OFFSET.fullmatch(zone):
        return _at_offset(local, offset)
    if abbreviation in _AMBIGUOUS:
        raise UnclearTime(
            f"the time zone abbreviation {abbreviation} is ambiguous",
            f"Replace it with the offset: {_AMBIGUOUS[abbreviation]}.",
        )
    if abbreviation in _ABBREVIATIONS:
        return _at_abbreviation(local, abbreviation)
    readings = _readings(local, zone)
    if not readings:
        raise UnclearTime(
            f"that time does not exist in {zone}: the clocks skipped it for daylight saving time",
            f"Check the time, or give it with an offset or in UTC: {local}Z.",
        )
    if len(readings) > 1:
        raise UnclearTime(
            f"that time occurred twice in {zone}, because the clocks were set back",
            f"Write {readings[0].isoformat()} for the first, or {readings[1].isoformat()} for the second.",
        )
    return readings[0]


def _at_offset(local: datetime.datetime, written: re.Match[str]) -> datetime.datetime:
    size = datetime.timedelta(hours=int(written["hours"]), minutes=int(written["minutes"] or 0))
    if size > _MAX_OFFSET:
        raise UnclearTime("no time zone is more than 14 hours from UTC", "Write the offset as +08, +0800 or +08:00.")
    offset = -size if written["sign"] == "-" else size
    name = written["name"]
    if name and offset not in [each.utcoffset() for each in _readings(local, name)]:
        raise UnclearTime(f"{name} did not have that offset at that time", "Give only the offset, or only the name.")
    return local.replace(tzinfo=datetime.timezone(offset))


def _at_abbreviation(local: datetime.datetime, abbreviation: str) -> datetime.datetime:
    """Interpret a local time in the zone of an abbreviation, and refuse it if that was not in effect then.

    People write CET or EST all year and mean the local time, so in summer the time could be off by an hour.
    """
    name = _ABBREVIATIONS[abbreviation]
    for reading in _readings(local, name):
        if reading.tzname() == abbreviation:
            return reading
    raise UnclearTime(
        f"{abbreviation} was not in effect in {name} at that time, so the time may be off by the daylight saving hour",
        f"Replace {abbreviation} with the offset, or with the name of your time zone, such as {name}.",
    )


def _readings(local: datetime.datetime, name: str) -> list[datetime.datetime]:
    """Return each point in time at which the zone's clocks showed ``local``: none, one or two."""
    zone = _zone(name)
    first, second = local.replace(tzinfo=zone), local.replace(tzinfo=zone, fold=1)
    if first.astimezone(datetime.timezone.utc).astimezone(zone).replace(tzinfo=None) != local:
        return []
    return [first] if first.utcoffset() == second.utcoffset() else [first, second]


def _zone(name: str) -> zoneinfo.ZoneInfo:
    known = {each.lower(): each for each in zoneinfo.available_timezones() - {"localtime", "Factory"}}
    if not known:
        raise UnclearTime(
            f"this host has no time zone database in which to look up {name}",
            "Give the offset instead, such as +01:00, or install tzdata on this host.",
        )
    if name.lower() not in known:
        raise UnclearTime(
            f"{name!r} is not a known time zone",
            "End the timestamp with an offset such as +01:00, or with a name such as Europe/Berlin.",
        )
    return zoneinfo.ZoneInfo(known[name.lower()])
