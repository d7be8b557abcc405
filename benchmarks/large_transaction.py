"""How long a large transaction stalls small writers, relative to its duration with asynchronous replication.

    python -m benchmarks.large_transaction --sizes 4 64 1024 --runs 5

Four clients commit small rows through the VIP, and a fifth writes a single transaction of random, incompressible bytes.
The gap is the longest time between two acknowledgements of small transactions around it. The baseline (``bare``) is the
same transaction written directly to the primary of the same servers, with semi-sync off and no small writers. The
result is the gap divided by the baseline.

The manager is running and must not mistake the transaction for a hang. The drill of the same name verifies that no
session is ended; here, such a sample is discarded.
"""

from __future__ import annotations

import argparse
import functools
import itertools
import json
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from benchmarks import session
from benchmarks.commit_modes import ASYNC, switched
from benchmarks.figures import Series
from benchmarks.result import Result
from benchmarks.sample_collector import SampleCollector
from drills import judge, large_client
from harness import manager
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.paths import WORK
from harness.program import Program
from harness.writer import Writer

NAME = "large_transaction"
SIZES: tuple[int, ...] = (4, 64, 1024)
QUICK_SIZES = (4, 16)
"""Megabytes."""
TARGET = 1.0
SMALL = {"connections": 4, "fresh_connections": 0, "pause_ms": 10, "read_timeout": 600.0}
MIN_COMMITS_BEFORE, MIN_COMMITS_AFTER = 100, 20
WITHIN = 600.0


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    return measure(cluster, runs, QUICK_SIZES if quick else SIZES)


def measure(cluster: Cluster, runs: int, sizes: Sequence[int]) -> Iterator[Result]:
    """:param sizes: megabytes."""
    cluster.repair()
    version = cluster.primary().version
    for size in sizes:
        parts: dict[str, list[float]] = {"gap": [], "transaction": [], "bare": []}
        collected = SampleCollector(f"{NAME}_{size}", "1", runs, TARGET)
        for _number in range(runs):
            collected.take(functools.partial(_once, cluster, size, parts), cluster.repair)
        yield collected.result(version, {name: Series("s", tuple(seconds)) for name, seconds in parts.items()})


def _once(cluster: Cluster, megabytes: int, parts: dict[str, list[float]]) -> tuple[float, str]:
    bare = _bare(cluster, megabytes)
    gap, transaction = _with_semi_sync(cluster, megabytes)
    for name, seconds in (("gap", gap), ("transaction", transaction), ("bare", bare)):
        parts[name].append(seconds)
    return (
        gap / bare,
        f"other writers stalled for {gap:.2f} s of {transaction:.2f} s; {bare:.2f} s with async replication",
    )


def _bare(cluster: Cluster, megabytes: int) -> float:
    primary = cluster.primary().name
    member = next(each for each in cluster.access.members if each.name == primary)
    others = [each.name for each in cluster.access.members if each.name != primary]
    with manager.manager_paused(cluster), switched(cluster, primary, others) as switch:
        switch.to(ASYNC)
        began, ended = write_transaction(cluster, primary, member.host, megabytes)
    return ended - began


def _with_semi_sync(cluster: Cluster, megabytes: int) -> tuple[float, float]:
    """Return the longest gap and the duration of the large transaction."""
    primary = cluster.primary()
    with Writer(cluster.access, load=SMALL) as writer:
        writer.wait(primary.server_uuid, MIN_COMMITS_BEFORE, 60)
        began, ended = write_transaction(cluster, primary.name, cluster.access.address, megabytes)
        small = writer.wait(primary.server_uuid, MIN_COMMITS_AFTER, 60, after=ended)
    lines = [json.loads(line) for line in writer.program.lines_file.read_text().splitlines()]
    finding = judge.no_session_ended(lines, began, ended)
    if not finding.holds:
        raise HarnessError(f"a session was ended: {finding.evidence}")
    return longest_gap(writer.acknowledged(primary.server_uuid), began, small[0]["ended_wall"]), ended - began


def longest_gap(acknowledged: Sequence[Mapping[str, Any]], since: float, until: float) -> float:
    """Return the longest gap between two acknowledgements that overlaps the interval. Pure.

    :param acknowledged: sorted by end time.
    """
    moments = [float(line["ended_wall"]) for line in acknowledged]
    return max(later - earlier for earlier, later in itertools.pairwise(moments) if later > since and earlier < until)


def write_transaction(cluster: Cluster, primary: str, address: str, megabytes: int) -> tuple[float, float]:
    """Run the large transaction and drop its table. Return its start and acknowledgement times (epoch seconds).

    :raises HarnessError: it was not acknowledged.
    """
    access = cluster.access
    config = {
        "address": address,
        "port": access.members[0].replication_port,
        "user": access.writer.user,
        "password": access.writer.password,
        "tls_ca": access.ca,
        "megabytes": megabytes,
        "batch": f"{NAME}-{time.time_ns()}",
    }
    script = Path(large_client.__file__)
    with tempfile.TemporaryDirectory(prefix=f"{NAME}-", dir=WORK) as directory:
        client = Program("large", Path(directory), config, output="notes", script=script)
        client.start()
        try:
            notes = _until_ended(client, megabytes)
        finally:
            client.stop()
            cluster.hosts.run(primary, "mysql", "-e", f"DROP TABLE IF EXISTS {large_client.TABLE}", check=False)
    return float(notes[0]["at"]), float(notes[-1]["at"])


def _until_ended(client: Program, megabytes: int) -> list[dict[str, Any]]:
    ends = time.monotonic() + WITHIN
    while not client.ended and time.monotonic() < ends:
        time.sleep(0.05)
    notes = client.new_lines()
    if not notes or notes[-1]["what"] != "acknowledged":
        raise HarnessError(f"a transaction of {megabytes} MB was not acknowledged: {notes[-1:] or 'it never started'}")
    return notes


def main() -> int:
    parser = argparse.ArgumentParser(prog=f"python -m benchmarks.{NAME}")
    parser.add_argument("--sizes", type=int, nargs="+", default=list(SIZES), help=f"megabytes (default {SIZES})")
    parser.add_argument("--runs", type=int, default=5, help="samples per size (default 5)")
    options = parser.parse_args()
    return session.run_benchmarks([lambda cluster: measure(cluster, options.runs, options.sizes)])


if __name__ == "__main__":
    sys.exit(main())
