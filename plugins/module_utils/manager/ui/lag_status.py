# SPDX-License-Identifier: BSD-2-Clause
"""Replication lag, the expected failover time and flow control, as text. Pure."""

from __future__ import annotations

from typing import Iterator

from ...coerce import mapping, real
from ...units import format_duration, format_milliseconds
from .formatting import age
from .member_status import Fields, is_out, members

EXCEEDED_FOR_S = 10.0
"""Seconds for which the backlog may exceed its limit without a warning. Flow control needs a few after a burst."""
LAGGING_S = 30.0


def is_failover_slow(cluster: Fields, now: float) -> bool:
    return (age(mapping(cluster.get("failover")).get("exceeded_since"), now) or 0.0) >= EXCEEDED_FOR_S


def _lagging(cluster: Fields) -> dict[str, Fields]:
    limit = max(LAGGING_S, real(mapping(cluster.get("failover")).get("max_lag_s")) or 0.0)
    return {name: m for name, m in members(cluster) if (real(m.get("lag_s")) or 0.0) > limit and not is_out(m)}


def headline(cluster: Fields, now: float) -> str:
    """Name the problem in a few words; empty if there is none."""
    return "failover would be slow" if is_failover_slow(cluster, now) else "replication lag" * bool(_lagging(cluster))


def reasons(cluster: Fields, now: float) -> Iterator[str]:
    failover = mapping(cluster.get("failover"))
    if is_failover_slow(cluster, now) and failover.get("backlog_s") is not None:
        yield (
            f"A failover would wait {format_duration(failover['backlog_s'])} for the replicas' backlog, and"
            f" mysql_ha_max_failover_lag is {format_duration(failover.get('max_lag_s'))}. Look for a long statement,"
            " a lock or a slow disk on the replicas, and pause batch jobs."
        )
    for name, member in _lagging(cluster).items():
        if member.get("applies_nothing_s") is None:
            risk = ": a failover waits for it if it alone has the last commit" if member.get("acknowledges") else ""
            yield f"{name} is {format_duration(member['lag_s'], coarse=True)} behind{risk}."


def figures(cluster: Fields) -> Iterator[tuple[str, str]]:
    failover, delay = mapping(cluster.get("failover")), real(cluster.get("commit_delay_s"))
    if failover.get("expected_s") is not None and failover.get("possible") is not False:
        yield "expected failover", format_duration(failover["expected_s"])
    if delay and delay >= 0.001:
        yield "commit delay", format_milliseconds(delay * 1000)


def outcome(explained: Fields) -> str:
    """Say what would happen if the primary failed, and how long that would take."""
    would, seconds = str(explained.get("would") or ""), explained.get("expected_s")
    return would if seconds is None else f"{would}; the expected failover time is {format_duration(seconds)}"


def catch_up_progress(cluster: Fields) -> str:
    """Describe what a switchover may be waiting for; empty if no replica has a backlog."""
    behind = [f"{name} {format_duration(m['backlog_s'])}" for name, m in members(cluster) if m.get("backlog_s")]
    return f"Backlog to apply: {', '.join(behind)}." if behind else ""
