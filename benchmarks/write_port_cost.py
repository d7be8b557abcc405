"""What the write port costs: throughput through it against throughput through MySQL's own port.

Two sets of clients on the application host connect straight to the primary, one to each port, and take turns in the
order ABBA. ``insert`` commits single rows. ``select`` runs ``SELECT 1``, where packets are most of the work.

Single pairs vary by more than the target, so the result is the loss over all pairs together, and ``phases`` has its
standard error. The primary tracks connections for both ports, so the cost of connection tracking is not in the result.
"""

from __future__ import annotations

import contextlib
import math
import statistics
import time
from collections.abc import Iterator, Sequence

from benchmarks.clients import Clients
from benchmarks.figures import HIGHER, Series
from benchmarks.interleave import alternating
from benchmarks.price_of_safety import bench_table
from benchmarks.result import Result
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.machine import Condition, Watch
from harness.manager import APPLICATION_HOST
from harness.progress import log_progress

NAME = "write_port_cost"
TARGET_PERCENT = 2.0
CLIENTS, SECONDS, WARM_UP_SECONDS, PAIRS_PER_RUN = 8, 1.0, 0.2, 4
WORKLOADS = {"insert": "", "select": "SELECT 1"}
MYSQL_PORT, WRITE_PORT = "mysql_port", "write_port"


def loss(direct: Sequence[float], through: Sequence[float]) -> tuple[float, float]:
    """Return the throughput lost over at least two pairs of samples, and its standard error, in percent."""
    differences = [100 * (one - other) / statistics.mean(direct) for one, other in zip(direct, through, strict=True)]
    return statistics.mean(differences), statistics.stdev(differences) / math.sqrt(len(differences))


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    """:raises HarnessError: the primary has no write port."""
    cluster.repair()
    access, primary = cluster.access, cluster.primary()
    if primary.name not in access.write_ports:
        raise HarnessError(f"{primary.name} has no write port; run: LAB_HAPROXY=yes make managed")
    (member,) = (member for member in access.members if member.name == primary.name)
    ports = {MYSQL_PORT: member.replication_port, WRITE_PORT: access.write_ports[primary.name]}
    network = cluster.hosts.pid(APPLICATION_HOST)
    with bench_table(cluster, member):
        for workload, statement in WORKLOADS.items():
            started_at = time.time()
            samples: dict[str, list[float]] = {name: [] for name in ports}
            conditions: list[Condition] = []
            for number in range(runs):
                # Use new processes for every run, so that one set's scheduling luck is not attributed to the port.
                with contextlib.ExitStack() as stack:
                    clients = {
                        name: stack.enter_context(Clients(member.host, port, access.writer, CLIENTS, network))
                        for name, port in ports.items()
                    }
                    order = list(reversed(ports) if number % 2 else ports)
                    for name in order:
                        clients[name].insert(WARM_UP_SECONDS, statement)
                    with Watch() as watch:
                        for _pair, name in alternating(order, PAIRS_PER_RUN):
                            samples[name].append(clients[name].insert(SECONDS, statement).throughput)
                conditions.append(watch.condition)
                percent, error = loss(samples[MYSQL_PORT], samples[WRITE_PORT])
                log_progress(
                    f"{NAME}_{workload} {number + 1}/{runs}: {percent:.1f} % so far, standard error {error:.1f}"
                )
            percent, error = loss(samples[MYSQL_PORT], samples[WRITE_PORT])
            phases = {name: Series("1/s", tuple(values), HIGHER) for name, values in samples.items()}
            yield Result(
                f"{NAME}_{workload}",
                Series("%", (percent,)),
                conditions,
                primary.version,
                TARGET_PERCENT,
                {**phases, "standard_error": Series("%", (error,))},
                [f"{runs * PAIRS_PER_RUN} pairs of {SECONDS:g} s with {CLIENTS} clients; standard error {error:.1f} %"],
                started_at,
            )
