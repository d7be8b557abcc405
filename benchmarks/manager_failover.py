"""The write outage when the manager handles each fault automatically, and in a switchover by command.

    python -m benchmarks.manager_failover [KIND ...] [--runs 20]

The result is the time from the old primary's last acknowledged transaction to the first one acknowledged by another
server, as seen through the VIP by clients on the application host. The manager service on the control host detects the
fault and acts on its own, and is not queried in the meantime.

``phases``: ``verdict`` (the detection time, from the last acknowledgement to the start of the recovery in the manager's
history), the failover's own phases, and ``noticed``, ``address`` and ``client`` (see ``phases.py``).
"""

from __future__ import annotations

import argparse
import random
import sys
import time
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from benchmarks import session
from benchmarks.interleave import interleaved
from benchmarks.phases import Phases
from benchmarks.result import Result
from benchmarks.sample_collector import SampleCollector, deferred_errors
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.hosts import KILLED, Hosts
from harness.manager import APPLICATION_HOST, BY, PROMOTED, Manager
from harness.writer import Writer

NAME = "manager_failover"
RUNS = 20
MIN_COMMITS_BEFORE, MIN_COMMITS_AFTER = 100, 20
"""Acknowledged transactions before the fault and after the failover."""

WITHIN = 60.0
ISOLATED = "isolate_all"
MAX_FAULT_DELAY = 1.0
"""The fault is injected at a random time within this many seconds, because ticks and heartbeats come every 0.5 s."""

READ_TIMEOUT = 3.0
"""The clients' read timeout in seconds. Persistent connections wait that long; fresh ones reach the new VIP holder."""


@dataclass(frozen=True)
class Kind:
    """``faults``: lab faults injected in order on the primary's host; none means a switchover.

    ``median`` and ``p90``: the targets for the median and the 90th percentile.
    """

    name: str
    faults: tuple[str, ...]
    unit: str
    median: float | None
    p90: float


KINDS = (
    Kind("manager_kill", (KILLED,), "s", 0.7, 1.2),
    # A container's kernel survives and closes its connections, but a host that lost power sends nothing.
    Kind("manager_host_gone", (ISOLATED, "host_gone"), "s", 3.0, 4.0),
    Kind("manager_hang", ("hang",), "s", 3.0, 4.0),
    Kind("manager_isolated", (ISOLATED,), "s", 3.0, 4.0),
    Kind("manager_replication_cut", ("replication_cut",), "s", 6.0, 8.0),
    Kind("manager_switchover", (), "ms", None, 150.0),
)


class Outages:
    """Measures the write outages. Call ``take`` repeatedly, with kinds in any order, then ``results``."""

    def __init__(self, cluster: Cluster, runs: int, kinds: Sequence[Kind] = KINDS, **load: int) -> None:
        """:param load: see ``Writer``."""
        self._load = {"read_timeout": READ_TIMEOUT, **load}
        self._cluster = cluster
        self._manager = Manager(cluster)
        self._rng = random.Random(1)
        self._prefix = cluster.hosts.network_of(APPLICATION_HOST)
        self._version = cluster.primary().version
        self._collected = {kind: SampleCollector(kind.name, kind.unit, runs, kind.p90, kind.median) for kind in kinds}
        self._phases = {kind: Phases() for kind in kinds}

    def take(self, kind: Kind) -> None:
        """Take one sample. The cluster is healthy before and after.

        :raises HarnessError: as ``SampleCollector.take``.
        """

        def afterwards() -> None:
            for fault in reversed(kind.faults):
                self._cluster.hosts.heal(None, fault)
            self._cluster.repair()

        self._collected[kind].take(lambda: self._once(kind), afterwards)

    def results(self) -> list[Result]:
        """Return the results without querying any server: after an interrupt the cluster may still be broken."""
        return [one.result(self._version, self._phases[kind].series()) for kind, one in self._collected.items()]

    def _once(self, kind: Kind) -> tuple[float, str]:
        cluster, manager = self._cluster, self._manager
        old = cluster.primary()
        manager.ready(old.name)
        known = [entry["id"] for entry in manager.history()]
        with Writer(cluster.access, prefix=self._prefix, load=self._load) as writer:
            writer.wait(old.server_uuid, MIN_COMMITS_BEFORE, 60)
            time.sleep(self._rng.uniform(0, MAX_FAULT_DELAY))
            for fault in kind.faults:
                cluster.hosts.inject(old.name, fault)
            if not kind.faults:
                manager.ask("switchover", cluster.access.cluster, "--by", BY)
            try:
                first = writer.wait_elsewhere(old.server_uuid, MIN_COMMITS_AFTER, WITHIN)[0]
            except HarnessError as error:
                raise HarnessError(f"{error}; {_describe(manager.since(known))}") from error
            last = writer.acknowledged(old.server_uuid)[-1]
            if kind.faults:
                fence(cluster.hosts, old.name, kind.faults)
        entries = manager.since(known)
        promoted = [entry for entry in entries if entry["outcome"] == PROMOTED]
        if len(promoted) != 1:
            raise HarnessError(f"{len(promoted)} promotions: {_describe(entries)}")
        report = manager.report(promoted[0])
        phases = self._phases[kind]
        phases.add(
            report,
            began=promoted[0]["at"],
            ended=promoted[0]["ended_at"],
            taking=cluster.vip_acquisition(report.new_primary, promoted[0]["at"]),
            first_at=first["ended_wall"],
            more={"verdict": (promoted[0]["at"] - last["ended_wall"]) * 1000} if kind.faults else {},
        )
        notes = self._collected[kind].notes
        if report.zero_loss != "proven":
            notes.append(f"{report.run_id}: {report.zero_loss}")
        if len(entries) > 1:
            notes.append(f"{report.run_id}: {_describe(entries)}")
        outage = float(first["ended"] - last["ended"])
        return outage * (1000 if kind.unit == "ms" else 1), phases.last()


def fence(hosts: Hosts, old: str, faults: Sequence[str]) -> None:
    """Kill a demoted primary before it becomes reachable again, because only that ends its waiting commits."""
    if KILLED not in faults and hosts.runs(old) and hosts.mysqld_runs(old):
        hosts.kill(old)
    for fault in reversed(faults):
        hosts.heal(old, fault)


def _describe(entries: Sequence[dict[str, object]]) -> str:
    lines = [f"{entry['outcome']} after {entry['verdict']}: {entry['refusal']}" for entry in entries]
    return f"the manager: {'; '.join(lines) or 'nothing'}"


def measure(cluster: Cluster, kinds: Sequence[Kind], runs: int) -> Iterator[Result]:
    outages = Outages(cluster, runs, kinds)
    with deferred_errors() as errors:
        for _number, kind in interleaved(kinds, runs):
            outages.take(kind)
    yield from outages.results()
    for deferred in errors:
        raise deferred


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    return measure(cluster, KINDS, runs)


def main() -> int:
    names = [kind.name for kind in KINDS]
    parser = argparse.ArgumentParser(prog=f"python -m benchmarks.{NAME}")
    parser.add_argument("kinds", nargs="*", metavar="KIND", help=f"any of {', '.join(names)} (default: all)")
    parser.add_argument("--runs", type=int, default=RUNS, help=f"samples per kind (default {RUNS})")
    options = parser.parse_args()
    unknown = [name for name in options.kinds if name not in names]
    if unknown or options.runs < 1:
        parser.error(f"unknown kind {', '.join(unknown)}" if unknown else "--runs must be at least 1")
    kinds = [kind for kind in KINDS if not options.kinds or kind.name in options.kinds]
    return session.run_benchmarks([lambda cluster: measure(cluster, kinds, options.runs)])


if __name__ == "__main__":
    sys.exit(main())
