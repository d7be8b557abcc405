# SPDX-License-Identifier: BSD-2-Clause
"""Format sizes and durations for messages, pages and terminals. An unknown value becomes ``-``. Pure."""

from __future__ import annotations

from typing import Any

from .coerce import real

_COARSE_UNITS = ((86400, "d"), (3600, "h"), (60, "min"))


def format_size(size: Any) -> str:
    """Format a number of bytes in binary units: ``999 B``, ``1.4 GiB``, ``120 MiB``."""
    value = real(size)
    if value is None:
        return "-"
    for unit in ("B", "KiB", "MiB", "GiB"):
        if value < 1000:
            return f"{value:.0f} {unit}" if unit == "B" or value >= 100 else f"{value:.1f} {unit}"
        value /= 1024
    return f"{value:.1f} TiB"


def format_duration(seconds: Any, *, coarse: bool = False) -> str:
    """Format seconds as ``0.4 s``, ``42 s``, ``3 min 12 s`` or ``5 h 3 min``. A negative duration is unknown.

    :param coarse: use one unit and round down, for ages and lag in status output: ``95 s``, ``12 min``, ``3 d``.
    """
    value = real(seconds)
    if value is None or value < 0:
        return "-"
    if value < 9.95:
        return f"{value:.1f} s"
    if coarse:
        length, unit = next(((length, unit) for length, unit in _COARSE_UNITS if value >= 2 * length), (1, "s"))
        return f"{int(value / length)} {unit}"
    minutes, rest = divmod(round(value), 60)
    if minutes >= 60:
        return f"{minutes // 60:,} h {minutes % 60} min"
    return f"{minutes} min {rest} s" if minutes else f"{rest} s"


def format_milliseconds(milliseconds: Any) -> str:
    """Format a measurement in milliseconds, such as a failover phase, at its precision: ``74 ms``, ``1.24 s``."""
    value = real(milliseconds)
    if value is None:
        return "-"
    return f"{value:.0f} ms" if abs(value) < 1000 else f"{value / 1000:.2f} s"


def format_progress(done: float, total: float, seconds: float, *, earlier: float = 0.0) -> str:
    """Format the end of a progress line: `` (40 %), about 3 min 12 s left``; empty while that is unknown.

    :param seconds: the time taken for all that is done, except ``earlier``.
    """
    if not earlier < done < total:
        return ""
    left = seconds * (total - done) / (done - earlier)
    return f" ({int(100 * done / total)} %)" + (f", about {format_duration(left)} left" if seconds >= 1 else "")


def format_free_space(free: int, reserved: int) -> str:
    """Format the free bytes of a backup host's file system."""
    share = f" ({format_size(reserved)} reserved for binlog archiving and running jobs)" if reserved else ""
    return f"{format_size(free)} free{share}"
