"""Five servers in three cities (2+2+1, k=2), each city with a manager and HAProxy, at several round trips.

    make bench-distance [BENCH_ARGS="crash commit --round-trip 25 --runs 5"]

See ``distance_outage.py`` and ``distance_commit.py``. The part ``false_failover`` is ``false_failover.py`` on links
with a round trip of 25 ms, 10 ms of jitter and 1 % loss.
"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import sys
from collections.abc import Iterator, Sequence

from benchmarks import distance_commit, distance_outage, false_failover, session
from benchmarks.distance_outage import EVENTS, Kind
from benchmarks.group import Group
from benchmarks.result import Result
from harness import layout
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.progress import log_progress
from harness.sites import Sites
from lab import geography, layouts
from lab.distance.links import MAX_ROUND_TRIP_MS
from lab.errors import LabError

COMMIT = "commit"
PARTS = (*EVENTS, COMMIT, false_failover.NAME)
ROUND_TRIPS = (0, 5, 25)
RUNS = 3
BAD_LINKS = "cities=25ms/10ms/1%"


def parse(arguments: Sequence[str] | None) -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m benchmarks.distance", description=__doc__.partition("\n")[0])
    parser.add_argument("parts", nargs="*", metavar="PART", help=f"any of {', '.join(PARTS)} (default: all)")
    parser.add_argument("--round-trip", type=int, action="append", metavar="MS", help="repeatable (default 0, 5, 25)")
    parser.add_argument("--runs", type=int, default=RUNS, help=f"samples per result (default {RUNS})")
    parser.add_argument("--minutes", type=float, default=false_failover.MINUTES, help="of false_failover (default 10)")
    parser.add_argument("--no-group", action="store_true", help="skip Group Replication")
    options = parser.parse_args(arguments)
    options.parts = options.parts or list(PARTS)
    options.round_trip = sorted(set(options.round_trip or ROUND_TRIPS))
    unknown = [part for part in options.parts if part not in PARTS]
    if unknown:
        parser.error(f"unknown part {', '.join(unknown)}; choose from: {', '.join(PARTS)}")
    if options.runs < 1 or options.minutes <= 0:
        parser.error("--runs and --minutes must be positive")
    if not all(0 <= one <= MAX_ROUND_TRIP_MS for one in options.round_trip):
        parser.error(f"--round-trip must be between 0 and {MAX_ROUND_TRIP_MS}")
    return options


def measure(cluster: Cluster, options: argparse.Namespace) -> Iterator[Result]:
    sites = Sites(cluster, geography.CITY)
    kinds = [Kind(event, one) for event in EVENTS if event in options.parts for one in options.round_trip]
    with contextlib.ExitStack() as stack:
        compared = (kinds or COMMIT in options.parts) and not options.no_group
        group = stack.enter_context(Group(cluster.hosts, cluster.access).prepared()) if compared else None
        if COMMIT in options.parts:
            yield from distance_commit.measure(sites, options.round_trip, options.runs, group)
        yield from distance_outage.measure(sites, kinds, options.runs, group)
    if false_failover.NAME in options.parts:
        sites.ready()
        with sites.distance(BAD_LINKS):
            found = false_failover.measure(cluster, options.minutes)
        yield from (dataclasses.replace(result, name=f"distance_{result.name}") for result in found)


def main(arguments: Sequence[str] | None = None) -> int:
    options = parse(arguments)
    try:
        layout.deploy(layouts.THREE_CITIES)
    except (HarnessError, LabError) as error:
        log_progress(f"{type(error).__name__}: {error}")
        return 1
    return session.run_benchmarks([lambda cluster: measure(cluster, options)])


if __name__ == "__main__":
    sys.exit(main())
