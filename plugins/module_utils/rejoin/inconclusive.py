# SPDX-License-Identifier: BSD-2-Clause
"""Count the inconclusive comparisons of a rewound server, so that it does not stay ``pending`` for ever.

Each attempt is a new run of the rejoin service, so the count is kept in a file.
"""

from __future__ import annotations

import contextlib
import json
import os

from .record import Record, write_json

NAME = "inconclusive.json"
MIN_ATTEMPTS = 3
RETRY_FOR = 1800.0
"""Seconds after the first inconclusive comparison. A burst of writes should not cost a clone."""


def count(directory: str, rewind: Record, now: float) -> bool:
    """Record an inconclusive comparison, and return whether to give up. An unreadable file counts as none.

    :raises HaError: ``record_unwritable``.
    """
    since, attempts = now, 1
    with (
        contextlib.suppress(OSError, ValueError, TypeError, KeyError),
        open(os.path.join(directory, NAME), "rb") as file,
    ):
        stored = json.load(file)
        if stored["rewound_at"] == rewind.at:
            since, attempts = min(float(stored["since"]), now), int(stored["attempts"]) + 1
    values = {"rewound_at": rewind.at, "since": since, "attempts": attempts}
    write_json(directory, NAME, values, "The comparison is repeated.")
    return attempts >= MIN_ATTEMPTS and now - since >= RETRY_FOR
