"""Verify that a write port was closed in time: locally, for the observer, and for established connections."""

from __future__ import annotations

import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from drills.programs import findings
from drills.steps import PortClosed
from harness.cluster import Cluster

NAME = "write_port_closed"
LEAST_SAMPLES = 3


@dataclass(frozen=True)
class Closure:
    """A period (Unix time) in which the write port of ``host`` had to be closed.

    :param local_error: why a connection from the host itself failed at its start; empty when it was accepted.
    """

    host: str
    since: float
    until: float
    local_error: str


def watch(cluster: Cluster, host: str, step: PortClosed) -> Closure:
    """Wait for the step's bound, connect from the host itself, and let the writer and the observer keep trying."""
    time.sleep(step.within)
    since = time.time()
    address = next(member.host for member in cluster.access.members if member.name == host)
    connect = f"exec 3<>/dev/tcp/{address}/{cluster.access.write_ports[host]}"
    error = cluster.hosts.run(host, "sh", "-c", f"timeout 2 bash -c '{connect}' || echo failed")
    time.sleep(max(since + step.hold - time.time(), 0.0))
    return Closure(host, since, since + step.hold, error)


def judged(closure: Closure, samples: Sequence[Any], acknowledged: Sequence[Mapping[str, Any]]) -> Any:
    """Evaluate whether the port was closed. Pure.

    :param acknowledged: the writer's outcomes of the transactions that this host acknowledged.
    """
    during = [sample for sample in samples if closure.since <= sample.wall <= closure.until]
    seen_open = [sample for sample in during if closure.host in sample.addresses.get(findings.WRITE_PORT, ())]
    late = [
        line
        for line in acknowledged
        if closure.since <= line["ended_wall"] - (line.get("unread") or 0) <= closure.until
    ]
    wrong = [
        *(["it accepted a connection from the host itself"] if not closure.local_error else []),
        *([f"it was open in {len(seen_open)} of {len(during)} samples"] if seen_open else []),
        *([f"{len(late)} commits were acknowledged"] if late else []),
    ]
    subject = f"{closure.host}, from {findings.clock(closure.since)} for {closure.until - closure.since:.1f} s"
    if wrong:
        return findings.Finding(NAME, False, f"{subject}: {'; '.join(wrong)}")
    if "refused" not in closure.local_error:
        return findings.Finding(NAME, None, f"{subject}: the connection was not refused: {closure.local_error}")
    if len(during) < LEAST_SAMPLES:
        return findings.Finding(NAME, None, f"{subject}: the observer took only {len(during)} samples")
    evidence = f"{subject}: refused on the host itself, closed in {len(during)} samples, no commit acknowledged"
    return findings.Finding(NAME, True, evidence)
