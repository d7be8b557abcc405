# SPDX-License-Identifier: BSD-2-Clause
"""Convert a report into the error that fails a play. Pure."""

from __future__ import annotations

from typing import Any, Mapping, Optional

from ...errors import HaError
from ..findings import DIFFERENT
from .formatting import advice, lines, passed

_SHOWN = 6


def failure(report: Mapping[str, Any]) -> Optional[HaError]:
    """Return None for a pass, else an error with the report as evidence.

    The code is ``not_the_same``, or ``not_compared`` if no difference was found.
    """
    if passed(report):
        return None
    summary = lines(report)
    more = (f"and {len(summary) - _SHOWN} more lines in the report",) if len(summary) > _SHOWN else ()
    return HaError(
        "not_the_same" if report["verdict"] == DIFFERENT else "not_compared",
        " ".join((*summary[:_SHOWN], *more)),
        evidence={"report": dict(report)},
        next_step=advice(report) or "The check did not finish. Run it again.",
    )
