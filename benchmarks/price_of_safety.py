"""The cost of semi-sync acknowledgements: throughput and commit latency of three commit modes.

* ``async``: the primary does not wait; sync_relay_log=10000, MySQL's default.
* ``memory``: AFTER_SYNC; the semi-sync replicas write their relay logs without fsync (sync_relay_log=10000).
* ``disk``: AFTER_SYNC; every acknowledged transaction is on the semi-sync replica's disk (sync_relay_log=1).

``memory_plain`` and ``disk_plain`` are the same without binlog transaction compression, so each transaction is five
events instead of two. The load is single-row autocommit INSERTs sent directly to the primary, because without semi-sync
the keeper correctly releases the VIP.

The modes are switched with SET GLOBAL between short samples, in the order ABCABC..., and restored at the end.
"""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

from benchmarks.clients import CREATE, TABLE, Clients, Outcome
from benchmarks.commit_modes import MODES, STATEMENT, Mode, Switch, switched
from benchmarks.figures import HIGHER, Series, percentile
from benchmarks.interleave import interleaved
from benchmarks.result import Result
from harness.cluster import Cluster
from harness.machine import Condition, Watch
from harness.progress import log_progress

NAME = "price_of_safety"
CLIENTS = (1, 8, 32)
SECONDS, QUICK_SECONDS = 3.0, 1.0
CLIENT_LIMIT = 0.5
"""The share of a core that the busiest client process may use. Above it, the result may be client-bound."""


@dataclass
class _Measured:
    outcomes: list[Outcome]
    conditions: list[Condition]
    syncs: list[float]


def run(cluster: Cluster, runs: int, quick: bool) -> Sequence[Result]:
    cluster.repair()
    primary = cluster.primary()
    member = next(m for m in cluster.access.members if m.name == primary.name)
    others = [m.name for m in cluster.access.members if m.name != primary.name]
    seconds = QUICK_SECONDS if quick else SECONDS
    measured: dict[tuple[Mode, int], _Measured] = defaultdict(lambda: _Measured([], [], []))
    started_at = time.time()
    with switched(cluster, primary.name, others) as switch, bench_table(cluster, member):
        for count in CLIENTS:
            with _connected(switch, member, cluster, count) as sets:
                for clients in sets.values():
                    clients.insert(seconds)  # warm up the caches
                for number, mode in interleaved(MODES, runs):
                    switch.to(mode)
                    syncs = switch.syncs()
                    with Watch() as watch:
                        outcome = sets[mode.compressed].insert(seconds)
                    one = measured[mode, count]
                    one.outcomes.append(outcome)
                    one.conditions.append(watch.condition)
                    one.syncs.append((switch.syncs() - syncs) / max(outcome.commits, 1))
                    log_progress(
                        f"{NAME} {number + 1}/{runs} {mode.name} {count}: {outcome.throughput:.0f}/s,"
                        f" client {outcome.cpu:.0%} of a core"
                    )
    total = time.time() - started_at
    return [
        _result(mode, clients, one, primary.version, started_at, total) for (mode, clients), one in measured.items()
    ]


@contextmanager
def _connected(switch: Switch, primary: Member, cluster: Cluster, count: int) -> Iterator[dict[bool, Clients]]:
    """Connect one set of clients with compression and one without.

    A session takes the global value when it starts, and only an administrator can change it within the session.
    """
    with ExitStack() as stack:
        sets = {}
        for compressed in (False, True):
            switch.compress(compressed)
            clients = Clients(primary.host, primary.replication_port, cluster.access.writer, count)
            sets[compressed] = stack.enter_context(clients)
        yield sets


def _result(mode: Mode, clients: int, one: _Measured, version: str, started_at: float, total: float) -> Result:
    def latency(share: float) -> Series:
        return Series("ms", tuple(percentile(outcome.latencies, share) * 1000 for outcome in one.outcomes))

    busiest = max(outcome.cpu for outcome in one.outcomes)
    seconds = sum(outcome.seconds for outcome in one.outcomes) / len(one.outcomes)
    notes = [
        f"samples of {seconds:.1f} s, all modes and numbers of clients in one session of {total:.0f} s",
        f"busiest client process: {busiest:.0%} of a core",
    ]
    if busiest > CLIENT_LIMIT:
        notes.append("the client may have been the bottleneck")
    return Result(
        f"{NAME}_{mode.name}_{clients}",
        Series("commits/s", tuple(outcome.throughput for outcome in one.outcomes), HIGHER),
        one.conditions,
        version,
        phases={
            "latency_median": latency(0.5),
            "latency_p90": latency(0.9),
            "latency_p99": latency(0.99),
            "client_cpu": Series("cores", tuple(outcome.cpu for outcome in one.outcomes)),
            "relay_log_syncs_per_commit": Series("1", tuple(one.syncs)),
        },
        notes=notes,
        started_at=started_at,
    )


@contextmanager
def bench_table(cluster: Cluster, primary: Member) -> Iterator[None]:
    """Create the table with the account that uses it, and drop it afterwards."""
    session = Session.connect(
        primary.name, primary.host, primary.replication_port, cluster.access.writer, within=STATEMENT
    )
    try:
        for statement in CREATE:
            session.execute(statement, within=STATEMENT)
    finally:
        session.close()
    try:
        yield
    finally:
        cluster.hosts.run(primary.name, "mysql", "-e", f"DROP TABLE IF EXISTS {TABLE}")
