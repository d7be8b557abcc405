"""The manager versus Group Replication's own failover, alternating on the same hosts, faults, load and clock.

``python -m benchmarks group_replication`` runs every fault of ``manager_failover`` in each round. In every fourth
round, kill -9, SIGSTOP and isolation are each followed by the same fault on a group of three extra mysqld on the same
hosts (``group.py``), once with MySQL's defaults and once with ``group_replication_member_expel_timeout = 0``. A run
with the defaults takes half a minute, so the group has fewer runs, spread over the whole session.

The group's clients have no VIP: they try the members in turn, with the same timeouts. The group runs only while it is
measured, and its primary is placed so that the fault does not affect the cluster's primary.
"""

from __future__ import annotations

import random
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from benchmarks.group import PORT, Group
from benchmarks.interleave import interleaved
from benchmarks.manager_failover import (
    ISOLATED,
    KINDS,
    MAX_FAULT_DELAY,
    MIN_COMMITS_AFTER,
    MIN_COMMITS_BEFORE,
    READ_TIMEOUT,
    WITHIN,
    Outages,
)
from benchmarks.result import Result
from benchmarks.sample_collector import SampleCollector, deferred_errors
from harness.cluster import Cluster
from harness.innodb_cluster import IN_TURN
from harness.manager import APPLICATION_HOST
from harness.writer import Writer

NAME = "group_replication"
EVERY = 4
"""The group is measured in every n-th round."""


@dataclass(frozen=True)
class Variant:
    name: str
    settings: Mapping[str, str] = field(default_factory=dict, hash=False)


VARIANTS = (
    Variant("group_default"),
    Variant("group_tuned", {"group_replication_member_expel_timeout": "0"}),
)
GROUP_FAULTS = {"manager_kill": "KILL", "manager_hang": "STOP", "manager_isolated": ISOLATED}
"""The kinds of ``manager_failover`` that are also applied to the group, and the signal or fault for each."""


def name_of(variant: Variant, kind: str) -> str:
    """Return a result name such as ``group_default_kill``."""
    return f"{variant.name}_{kind.removeprefix('manager_')}"


class GroupOutages:
    """Measures the group's write outages. Call ``take`` repeatedly, then ``results``."""

    def __init__(self, cluster: Cluster, group: Group, runs: int) -> None:
        self._cluster = cluster
        self._group = group
        self._rng = random.Random(2)
        self._prefix = cluster.hosts.network_of(APPLICATION_HOST)
        self._version = cluster.primary().version
        self._collected = {
            (variant, kind): SampleCollector(name_of(variant, kind), "s", runs)
            for kind in GROUP_FAULTS
            for variant in VARIANTS
        }

    def take(self, variant: Variant, kind: str) -> None:
        def afterwards() -> None:
            self._cluster.hosts.heal(None, ISOLATED)
            self._cluster.repair()

        self._collected[variant, kind].take(lambda: self._once(variant, GROUP_FAULTS[kind]), afterwards)

    def results(self) -> list[Result]:
        """Return the results without querying any server: after an interrupt the cluster may still be broken."""
        return [one.result(self._version) for one in self._collected.values()]

    def _once(self, variant: Variant, fault: str) -> tuple[float, str]:
        untouched = self._cluster.primary().name
        primary = self._rng.choice([server.name for server in self._group.servers if server.name != untouched])
        members = [[server.address, PORT] for server in self._group.servers]
        load = {"read_timeout": READ_TIMEOUT, "members": members}
        with (
            self._group.running(primary, variant.settings) as uuids,
            Writer(self._cluster.access, prefix=self._prefix, load=load, script=IN_TURN) as writer,
        ):
            writer.wait(uuids[primary], MIN_COMMITS_BEFORE, 60)
            time.sleep(self._rng.uniform(0, MAX_FAULT_DELAY))
            if fault == ISOLATED:
                self._cluster.hosts.inject(primary, ISOLATED)
            else:
                self._group.send_signal(primary, fault)
            first = writer.wait_elsewhere(uuids[primary], MIN_COMMITS_AFTER, WITHIN)[0]
            last = writer.acknowledged(uuids[primary])[-1]
        new = next(name for name, uuid in uuids.items() if uuid == first["server_uuid"])
        return float(first["ended"] - last["ended"]), f"{primary} to {new}"


def rounds_of_the_group(runs: int) -> list[int]:
    """Return the rounds in which the group is measured: the first, then every EVERY-th."""
    return list(range(0, runs, EVERY))


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    outages = Outages(cluster, runs)
    chosen = rounds_of_the_group(runs)
    with Group(cluster.hosts, cluster.access).prepared() as group:
        group_outages = GroupOutages(cluster, group, len(chosen))
        with deferred_errors() as errors:
            for number, kind in interleaved(KINDS, runs):
                outages.take(kind)
                if number in chosen and kind.name in GROUP_FAULTS:
                    for variant in VARIANTS:
                        group_outages.take(variant, kind.name)
    yield from side_by_side([*outages.results(), *group_outages.results()])
    for deferred in errors:
        raise deferred


def side_by_side(results: Sequence[Result]) -> list[Result]:
    """Sort the results so that those of the same fault are adjacent."""
    order = [name for kind in KINDS for name in (kind.name, *(name_of(variant, kind.name) for variant in VARIANTS))]
    return sorted(results, key=lambda result: order.index(result.name))
