# SPDX-License-Identifier: BSD-2-Clause
"""The results of scheduled full backups. Pure: lines in, values out.

Each schedule has a file, ``full/schedule-NAME.jsonl``, with one line when a backup starts and one when it ends. A
running backup holds a lock on the file, so a start without an end in an unlocked file means that it was killed.
"""

from __future__ import annotations

import dataclasses
import json
from typing import Any, Iterable, Optional

BEGINNING, ENDING = "schedule-", ".jsonl"
KILLED = "backup_interrupted"


@dataclasses.dataclass(frozen=True)
class Failed:
    """A schedule whose last backup failed. Times are Unix times.

    :param since: the start of the first failed backup; ``at``: the start of the last one.
    :param times: the number of consecutive failures.
    """

    schedule: str
    method: str
    since: float
    at: float
    times: int
    code: str
    why: str
    next_step: str = ""


def file_of(schedule: str) -> str:
    """Return the name of a schedule's file in ``full/``."""
    return f"{BEGINNING}{schedule}{ENDING}"


def schedule_of(file: str) -> str:
    """Return the schedule of a file in ``full/``, or "" if it is not a schedule's file."""
    return file[len(BEGINNING) : -len(ENDING)] if file.startswith(BEGINNING) and file.endswith(ENDING) else ""


def began(method: str, at: float) -> str:
    return json.dumps({"began": round(at, 3), "method": method}) + "\n"


def ended(at: float, backup: str) -> str:
    return json.dumps({"ended": round(at, 3), "backup": backup}) + "\n"


def failed(at: float, code: str, why: str, next_step: str) -> str:
    return json.dumps({"ended": round(at, 3), "code": code, "why": why, "next_step": next_step}) + "\n"


def current_failure(schedule: str, lines: Iterable[str], *, at_work: bool) -> Optional[Failed]:
    """Return the schedule's current failure; None if its last backup succeeded or there was none.

    :param at_work: a backup is running now.
    :raises ValueError: also KeyError and TypeError, if the lines are damaged.
    """
    hint = f"Run journalctl -u lossless-mysql-ha-full@{schedule} on the backup host."
    failures: list[dict[str, Any]] = []
    begun: Optional[dict[str, Any]] = None
    for line in lines:
        record = json.loads(line)
        if "began" in record:
            failures += [begun] if begun else []
            begun = {"code": KILLED, "why": "it was killed, or its host went down", "next_step": hint, **record}
        elif record.get("backup"):
            failures, begun = [], None
        elif begun:
            failures, begun = [*failures, {**begun, **record}], None
    if begun and not at_work:
        failures.append(begun)
    if not failures:
        return None
    last = failures[-1]
    error = (str(last["code"]), str(last["why"]), str(last.get("next_step", "")))
    return Failed(
        schedule, str(last["method"]), float(failures[0]["began"]), float(last["began"]), len(failures), *error
    )
