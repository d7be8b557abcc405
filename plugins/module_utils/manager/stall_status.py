# SPDX-License-Identifier: BSD-2-Clause
"""The part of a cluster's status that describes a write stall: the observed cause. Pure."""

from __future__ import annotations

from typing import Any, Iterator, Optional

from . import write_stall
from .proxies import NOT_POLLED
from .view import View


def describe(view: View, now: float, monotonic: float) -> Optional[dict[str, Any]]:
    """Return ``writes.stall`` of ``api.status()``. ``now`` (epoch) and ``monotonic`` are the same moment."""
    symptom = view.stall.symptom
    if symptom is None:
        return None
    return {
        "kind": symptom.kind,
        "cause": symptom.cause,
        "since": now - (monotonic - symptom.since),
        "held_by": view.stall.hold,
        "limit_s": write_stall.limit_of(view.config) if view.config.max_write_stall else None,
    }


def risks(view: View) -> Iterator[str]:
    """Yield what keeps some clients out, or would do so after a failover."""
    reachable = {name for name, mark in view.watched.marks.items() if not mark.misses}
    for proxy in view.stall.proxies:
        if proxy.error and proxy.error != NOT_POLLED:
            yield f"the proxy {proxy.name} does not report: {proxy.error}"
        if names := sorted(reachable & proxy.cut_off.keys()):
            yield f"the proxy {proxy.name} cannot reach {', '.join(names)}"
    for name in sorted(reachable):
        sample = view.watched.marks[name].sample
        if sample and sample.activity and sample.activity.full:
            yield f"{name} has no free connection (max_connections)"
