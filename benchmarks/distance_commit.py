"""Commit latency across three cities, for the cluster and for Group Replication on the same links.

One client in the primary's city commits single rows: through HAProxy, or directly on the group's primary. A sample is
the median latency of three seconds. Each round has a sample at every round trip, and one without distance.
``*_round_trips`` is the difference between the two, divided by the round trip that ping measured in that round.
"""

from __future__ import annotations

import statistics
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing
from typing import NamedTuple

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session

from benchmarks.clients import CREATE, TABLE, Clients
from benchmarks.distance_outage import group_settings
from benchmarks.figures import Series
from benchmarks.group import PORT, Group
from benchmarks.interleave import alternating
from benchmarks.result import Result
from harness.access import Endpoint
from harness.machine import Condition, Watch
from harness.progress import log_progress
from harness.sites import Site, Sites

TARGET_ROUND_TRIPS = 1.2
SECONDS = 3.0


class Sample(NamedTuple):
    latency_ms: float
    round_trip_ms: float
    condition: Condition


def results(name: str, samples: Mapping[int, Sequence[Sample]], version: str, target: float | None) -> Iterator[Result]:
    """Yield the results. ``samples``: one for each round, by intended round trip, which includes 0."""
    for intended, taken in samples.items():
        conditions = [one.condition for one in taken]
        ping = {"round_trip": Series("ms", tuple(one.round_trip_ms for one in taken))}
        latency = Series("ms", tuple(one.latency_ms for one in taken))
        yield Result(f"{name}_{intended}ms", latency, conditions, version, phases=ping)
        if intended:
            pairs = zip(taken, samples[0], strict=True)
            added = Series(
                "ratio", tuple((far.latency_ms - near.latency_ms) / far.round_trip_ms for far, near in pairs)
            )
            yield Result(f"{name}_{intended}ms_round_trips", added, conditions, version, target, ping)


def _samples(
    sites: Sites, home: Site, endpoint: Endpoint, round_trips: Sequence[int], runs: int
) -> dict[int, list[Sample]]:
    login, network = sites.cluster.access.writer, sites.cluster.hosts.pid(home.application_host)
    with closing(Session.connect("the primary", *endpoint, login, within=5.0)) as session:
        for statement in (*CREATE, f"TRUNCATE TABLE {TABLE}"):
            session.execute(statement, within=30.0)
    found: dict[int, list[Sample]] = {intended: [] for intended in sorted({0, *round_trips})}
    with Clients(*endpoint, login, 1, network) as clients:
        for _number, intended in alternating(list(found), runs):
            with sites.distance(sites.links(intended)), Watch() as watch:
                round_trip = sites.round_trip_ms(home, sites.others(home)[0])
                latency = statistics.median(clients.insert(SECONDS).latencies) * 1000
            found[intended].append(Sample(latency, round_trip, watch.condition))
            log_progress(f"commit on port {endpoint.port}: {latency:.1f} ms at a round trip of {round_trip:.1f} ms")
    return found


def measure(sites: Sites, round_trips: Sequence[int], runs: int, group: Group | None) -> Iterator[Result]:
    primary = sites.ready()
    home = sites.of(primary.name)
    samples = _samples(sites, home, sites.endpoint(home), round_trips, runs)
    yield from results("distance_commit", samples, primary.version, TARGET_ROUND_TRIPS)
    if group:
        address = {server.name: server.address for server in group.servers}[primary.name]
        with group.running(primary.name, group_settings(sites)):
            samples = _samples(sites, home, Endpoint(address, PORT), round_trips, runs)
        yield from results("distance_group_commit", samples, primary.version, None)
