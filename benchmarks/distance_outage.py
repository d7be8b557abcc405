"""Write outages across three cities, for the managers and for Group Replication on the same links.

The primary is in a city with two servers. ``crash`` is kill -9 of its mysqld, ``switchover`` moves it to the other such
city, and ``city_loss`` stops all hosts of its city. The clients are in the primary's city, or in that other city if the
primary's is lost. They use their city's HAProxy; the group's clients try the members in turn.

The group (``group.py``) has its fastest setting, ``group_replication_member_expel_timeout = 0``. Its primary is in the
city that does not have the cluster's. It is measured in every fourth round, right after the same event on the cluster.
"""

from __future__ import annotations

import random
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from benchmarks.group import PORT, Group
from benchmarks.group_replication import VARIANTS, rounds_of_the_group
from benchmarks.interleave import interleaved
from benchmarks.manager_failover import MAX_FAULT_DELAY, MIN_COMMITS_AFTER, MIN_COMMITS_BEFORE, READ_TIMEOUT, WITHIN
from benchmarks.phases import Phases
from benchmarks.result import Result
from benchmarks.sample_collector import SampleCollector, deferred_errors
from harness.errors import HarnessError
from harness.innodb_cluster import IN_TURN
from harness.sites import Site, Sites
from harness.writer import Writer

CRASH, SWITCHOVER, CITY_LOSS = EVENTS = ("crash", "switchover", "city_loss")
TARGETS: Mapping[tuple[str, int], float] = {
    (CRASH, 25): 1.2,
    (SWITCHOVER, 25): 0.5,
    (CITY_LOSS, 25): 4.0,
    (CRASH, 5): 0.7,
    # Those of three servers on one network.
    (CRASH, 0): 1.2,
    (SWITCHOVER, 0): 0.4,
    (CITY_LOSS, 0): 4.0,
}
"""Seconds, for the 90th percentile, by event and round trip."""
LOAD = {"connections": 4, "fresh_connections": 2, "read_timeout": READ_TIMEOUT}
_LOST = "city_lost"


@dataclass(frozen=True)
class Kind:
    event: str
    round_trip_ms: int

    def name(self, *, group: bool = False) -> str:
        return f"distance_{'group_' if group else ''}{self.event}_{self.round_trip_ms}ms"


def twin_of(sites: Sites, site: Site) -> Site:
    """Return the other city with two servers."""
    return max(sites.others(site), key=lambda other: len(other.members))


def group_settings(sites: Sites) -> dict[str, str]:
    """Return the tuned settings. By default a member admits only its own subnet."""
    return {**VARIANTS[-1].settings, "group_replication_ip_allowlist": str(sites.cluster.hosts.lab.where.v4)}


class Outages:
    """Call ``take`` repeatedly, then ``results``."""

    def __init__(self, sites: Sites, kinds: Sequence[Kind], runs: int, group: Group | None) -> None:
        self._sites, self._cluster, self._group = sites, sites.cluster, group
        self._rng = random.Random(1)
        self._version = self._cluster.primary().version
        self._phases = {kind.name(): Phases() for kind in kinds}
        self._collected: dict[str, SampleCollector] = {}
        for kind in kinds:
            target = TARGETS.get((kind.event, kind.round_trip_ms))
            self._collected[kind.name()] = SampleCollector(kind.name(), "s", runs, target)
            if group:
                name = kind.name(group=True)
                self._collected[name] = SampleCollector(name, "s", len(rounds_of_the_group(runs)))

    def take(self, kind: Kind, *, with_group: bool) -> None:
        with self._sites.distance(self._sites.links(kind.round_trip_ms)):
            self._collected[kind.name()].take(partial(self._of_the_cluster, kind), self._restore)
            if with_group and self._group:
                once = partial(self._of_the_group, kind, self._group)
                self._collected[kind.name(group=True)].take(once, self._restore)

    def results(self) -> list[Result]:
        return [
            one.result(self._version, self._phases.get(name, Phases()).series())
            for name, one in self._collected.items()
        ]

    def _restore(self) -> None:
        self._cluster.hosts.heal(None, _LOST)
        self._cluster.repair()

    def _outage(self, writer: Writer, old_uuid: str, event: Callable[[], None]) -> tuple[float, float]:
        """Return the Unix times of the old primary's last acknowledgement and the new one's first."""
        with writer:
            writer.wait(old_uuid, MIN_COMMITS_BEFORE, WITHIN)
            time.sleep(self._rng.uniform(0, MAX_FAULT_DELAY))
            event()
            first = writer.wait_elsewhere(old_uuid, MIN_COMMITS_AFTER, WITHIN)[0]
            return writer.acknowledged(old_uuid)[-1]["ended_wall"], first["ended_wall"]

    def _of_the_cluster(self, kind: Kind) -> tuple[float, str]:
        sites, hosts = self._sites, self._cluster.hosts
        old, known = sites.ready(), sites.known()
        home = sites.of(old.name)
        twin = twin_of(sites, home)
        events: dict[str, Callable[[], None]] = {
            CRASH: partial(hosts.kill, old.name),
            SWITCHOVER: partial(sites.switch_over, old.name, twin.members[0]),
            CITY_LOSS: partial(hosts.inject, old.name, _LOST),
        }
        writer = sites.writer(twin if kind.event == CITY_LOSS else home, LOAD)
        last, first = self._outage(writer, old.server_uuid, events[kind.event])
        promotions = sites.promotions({host: ids for host, ids in known.items() if hosts.runs(host)})
        if len(promotions) != 1:
            raise HarnessError(f"{len(promotions)} promotions instead of one")
        ((host, entry),) = promotions
        report, phases = sites.managers[host].report(entry), self._phases[kind.name()]
        if report.zero_loss != "proven":
            raise HarnessError(f"{report.run_id} is {report.zero_loss}")
        phases.add(
            report,
            began=entry["at"],
            ended=entry["ended_at"],
            taking=self._cluster.vip_acquisition(report.new_primary, entry["at"]),
            first_at=first,
            more={} if kind.event == SWITCHOVER else {"verdict": (entry["at"] - last) * 1000},
        )
        return first - last, f"{host} promoted {report.new_primary}; {phases.last()}"

    def _of_the_group(self, kind: Kind, group: Group) -> tuple[float, str]:
        sites, hosts = self._sites, self._cluster.hosts
        twin = sites.of(sites.ready().name)
        home = twin_of(sites, twin)
        primary = home.members[0]
        events: dict[str, Callable[[], None]] = {
            CRASH: partial(group.send_signal, primary, "KILL"),
            SWITCHOVER: partial(group.set_primary, twin.members[0]),
            CITY_LOSS: partial(hosts.inject, primary, _LOST),
        }
        load = {**LOAD, "members": [[server.address, PORT] for server in group.servers]}
        writer = sites.writer(twin if kind.event == CITY_LOSS else home, load, script=IN_TURN)
        with group.running(primary, group_settings(sites)) as uuids:
            last, first = self._outage(writer, uuids[primary], events[kind.event])
        return first - last, f"from {primary}"


def measure(sites: Sites, kinds: Sequence[Kind], runs: int, group: Group | None) -> Iterator[Result]:
    outages = Outages(sites, kinds, runs, group)
    with deferred_errors() as errors:
        for number, kind in interleaved(kinds, runs):
            outages.take(kind, with_group=number in rounds_of_the_group(runs))
    yield from outages.results()
    for deferred in errors:
        raise deferred
