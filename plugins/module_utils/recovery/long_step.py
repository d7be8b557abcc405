# SPDX-License-Identifier: BSD-2-Clause
"""Run a long step of a cluster restore in the background, so that it survives the playbook and shows its progress."""

from __future__ import annotations

import os
from typing import Any, Mapping, Optional

from ..backup import background
from ..errors import HaError

FINISHED: Mapping[str, Any] = {"finished": True, "progress": {"line": ""}}

_START_SECONDS = 0.5


def start(directory: str, work: background.Work) -> dict[str, Any]:
    """Start the step unless it is running, and return without waiting for it. Only an early error is raised."""
    follow(directory, work, pause_after=_START_SECONDS, under_way=None)
    return dict(FINISHED)


def follow(
    directory: str, work: background.Work, *, pause_after: float, under_way: Optional[Mapping[str, Any]]
) -> dict[str, Any]:
    """Start the step or attach to it, and return its result, or its progress after ``pause_after`` seconds.

    :param pause_after: 0 waits until the step ends.
    :param under_way: what the previous call returned under that key.
    """
    os.makedirs(directory, mode=0o750, exist_ok=True)
    run = str((under_way or {}).get("run", ""))
    try:
        state = background.follow_in_background(directory, work, run=run, seconds=pause_after or float("inf"))
    except HaError as error:
        if error.code == "backup_interrupted" and not error.evidence.get("crashed"):
            error.message, error.next_step = "the process of this step was killed", "Run the playbook again."
        raise
    if state.result is None:
        return {"finished": False, "progress": {"line": state.line}, "under_way": {"run": state.run}}
    return {**state.result, **FINISHED}
