# SPDX-License-Identifier: BSD-2-Clause
"""Parse timestamps given by the user."""

from __future__ import annotations

import datetime
import re

from ..errors import HaError

_TIMESTAMP = re.compile(
    r"(?P<day>\d{4}-\d\d-\d\d)[ T](?P<hour>\d\d:\d\d)(?P<second>:\d\d)?(?:[.,](?P<part>\d{1,6}))?"
    r"\s*(?:(?P<utc>Z|UTC)|(?P<zone>[+-]\d\d:?\d\d))?",
    re.IGNORECASE,
)
_EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)


def parse(text: str) -> int:
    """Return microseconds since the epoch. The default time zone is UTC, as in the output of ``mysql-ha backups``.

    :raises HaError: ``restore_target_unclear``.
    """
    found = _TIMESTAMP.fullmatch(text.strip())
    try:
        if found is None:
            raise ValueError("expected a date and a time")
        zone = (found["zone"] or "+0000").replace(":", "")
        written = (
            f"{found['day']} {found['hour']}{found['second'] or ':00'}.{(found['part'] or '').ljust(6, '0')}{zone}"
        )
        return (datetime.datetime.strptime(written, "%Y-%m-%d %H:%M:%S.%f%z") - _EPOCH) // datetime.timedelta(
            microseconds=1
        )
    except ValueError as error:
        raise HaError(
            "restore_target_unclear",
            f"{text!r} is not a valid timestamp: {error}",
            evidence={"until": text},
            next_step="Give a date and a time: 2026-12-23 14:00:00 (UTC), or 2026-12-23 14:00:00+01:00 with an offset.",
        ) from error
