"""Machine load and CPU steal time during a measurement, read from /proc."""

from __future__ import annotations

import os
import time
from dataclasses import dataclass
from pathlib import Path
from typing import Any

_IDLE, _IOWAIT, _STEAL, _GUEST = 3, 4, 7, 8


@dataclass(frozen=True)
class Condition:
    """Machine conditions during one sample.

    ``load`` is the one-minute load average at its end. ``busy`` and ``steal`` are fractions (0 to 1) of the time of all
    cores. ``seconds`` is the duration of the sample.
    """

    load: float
    busy: float
    steal: float
    seconds: float

    def as_dict(self) -> dict[str, float]:
        return {
            "load": round(self.load, 2),
            "busy": round(self.busy, 4),
            "steal": round(self.steal, 4),
            "seconds": round(self.seconds, 3),
        }


def ticks(text: str) -> tuple[int, ...]:
    """Return the aggregate CPU counters from the text of /proc/stat.

    :raises ValueError: there is no ``cpu`` line.
    """
    for line in text.splitlines():
        name, *counters = line.split()
        if name == "cpu":
            return tuple(int(counter) for counter in counters)
    raise ValueError("there is no line 'cpu' in /proc/stat")


def shares(before: tuple[int, ...], after: tuple[int, ...]) -> tuple[float, float]:
    """Return the busy and steal fractions between two readings. Guest time is already included in user time."""
    # The kernel's idle counters can go back a little between two readings.
    spent = [max(later - earlier, 0) for earlier, later in zip(before[:_GUEST], after[:_GUEST], strict=True)]
    total = sum(spent)
    if not total:
        return 0.0, 0.0
    steal = spent[_STEAL] if len(spent) > _STEAL else 0
    return (total - spent[_IDLE] - spent[_IOWAIT] - steal) / total, steal / total


class Watch:
    """Context manager that measures the machine; read ``condition`` after it exits."""

    condition: Condition

    def __enter__(self) -> Watch:
        self._began = time.monotonic()
        self._before = ticks(Path("/proc/stat").read_text())
        return self

    def __exit__(self, *_exception: object) -> None:
        busy, steal = shares(self._before, ticks(Path("/proc/stat").read_text()))
        self.condition = Condition(os.getloadavg()[0], busy, steal, time.monotonic() - self._began)


def summary(conditions: list[Condition], server_version: str) -> dict[str, Any]:
    """Summarize the conditions of all samples. Fractions are weighted by sample duration."""
    seconds = sum(one.seconds for one in conditions) or 1.0
    loads = sorted(one.load for one in conditions) or [0.0]
    return {
        "load": round(loads[len(loads) // 2], 2),
        "load_worst": round(loads[-1], 2),
        "steal": round(sum(one.steal * one.seconds for one in conditions) / seconds, 4),
        "steal_worst": round(max((one.steal for one in conditions), default=0.0), 4),
        "busy": round(sum(one.busy * one.seconds for one in conditions) / seconds, 4),
        "cores": os.cpu_count() or 1,
        "server_version": server_version,
    }
