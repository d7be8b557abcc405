"""The write outage through HAProxy versus that through the VIP, for the same fault.

Two identical writers run on the application host at the same time, one through each endpoint. The manager fails over or
switches over. A writer's outage lasts from its last commit on the old primary to its first on the new one. For the two
faults the result is HAProxy's outage minus the VIP's; for the switchover it is HAProxy's own. ``phases`` has both.
"""

from __future__ import annotations

import contextlib
import random
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from benchmarks.figures import Series
from benchmarks.interleave import interleaved
from benchmarks.manager_failover import (
    ISOLATED,
    MAX_FAULT_DELAY,
    MIN_COMMITS_AFTER,
    MIN_COMMITS_BEFORE,
    READ_TIMEOUT,
    WITHIN,
    fence,
)
from benchmarks.result import Result
from benchmarks.sample_collector import SampleCollector, deferred_errors
from drills.balancer.instance import Instance
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.hosts import KILLED
from harness.manager import APPLICATION_HOST, Manager
from harness.writer import Writer

NAME = "haproxy_outage"
VIP, HAPROXY = "vip", "haproxy"
LOAD = {"connections": 4, "fresh_connections": 2, "read_timeout": READ_TIMEOUT}
"""The load of each writer. Together they have about the load of ``manager_failover``."""


@dataclass(frozen=True)
class Kind:
    """``faults``: lab faults for the primary; none means a switchover. ``target``: seconds, 90th percentile."""

    name: str
    faults: tuple[str, ...]
    target: float

    def figure(self, outages: Mapping[str, float]) -> float:
        return outages[HAPROXY] - outages[VIP] if self.faults else outages[HAPROXY]


KINDS = (
    Kind("haproxy_kill_over_vip", (KILLED,), 0.3),
    Kind("haproxy_host_gone_over_vip", (ISOLATED, "host_gone"), 1.0),
    Kind("haproxy_switchover", (), 0.4),
)


def _outages(cluster: Cluster, kind: Kind, delay: float) -> dict[str, float]:
    """Inject the fault once; return each endpoint's outage in seconds."""
    manager, haproxy, old = Manager(cluster), Instance(cluster), cluster.primary()
    manager.ready(old.name)
    haproxy.wait_for(old.name)
    prefix = cluster.hosts.network_of(APPLICATION_HOST)
    with contextlib.ExitStack() as stack:
        writers = {}
        # One after the other: a writer takes its run number from the rows that exist.
        for name, endpoint in ((VIP, cluster.access.write_endpoint), (HAPROXY, haproxy.writer)):
            writers[name] = stack.enter_context(Writer(cluster.access, prefix=prefix, load=LOAD, endpoint=endpoint))
            writers[name].wait(old.server_uuid, MIN_COMMITS_BEFORE, WITHIN)
        time.sleep(delay)
        for fault in kind.faults:
            cluster.hosts.inject(old.name, fault)
        if not kind.faults:
            manager.switchover()
        outages = {}
        for name, writer in writers.items():
            first = writer.wait_elsewhere(old.server_uuid, MIN_COMMITS_AFTER, WITHIN)[0]
            outages[name] = float(first["ended"] - writer.acknowledged(old.server_uuid)[-1]["ended"])
        if kind.faults:
            fence(cluster.hosts, old.name, kind.faults)
    return outages


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    """:raises HarnessError: the lab has no VIP to compare with."""
    if not cluster.access.address:
        raise HarnessError(f"{NAME} compares with a VIP, and this lab has none; run it without LAB_ROUTED")
    version, rng = cluster.primary().version, random.Random(1)
    collected = {kind: SampleCollector(kind.name, "s", runs, kind.target) for kind in KINDS}
    measured: dict[Kind, list[dict[str, float]]] = {kind: [] for kind in KINDS}

    def take(kind: Kind) -> None:
        outages: dict[str, float] = {}

        def once() -> tuple[float, str]:
            outages.update(_outages(cluster, kind, rng.uniform(0, MAX_FAULT_DELAY)))
            return kind.figure(outages), f"VIP {outages[VIP]:.3f} s, HAProxy {outages[HAPROXY]:.3f} s"

        def afterwards() -> None:
            for fault in reversed(kind.faults):
                cluster.hosts.heal(None, fault)
            cluster.repair()

        collected[kind].take(once, afterwards)
        measured[kind].append(outages)

    with deferred_errors() as errors:
        for _number, kind in interleaved(KINDS, runs):
            take(kind)
    for kind, samples in measured.items():
        phases = {name: Series("s", tuple(sample[name] for sample in samples)) for name in (VIP, HAPROXY)}
        yield collected[kind].result(version, phases)
    for deferred in errors:
        raise deferred
