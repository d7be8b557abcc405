"""The cost of querying many members: the total time divided by the time of the slowest member.

Both times come from the same observation, on new connections, as in ``mysql_topology_info``. One member's time covers
the TLS connection, the login and the statements of ``read_state``. With parallel queries the ratio is close to 1; with
sequential queries it would be about the number of members.

``slowest_alone`` and ``over_slowest_alone`` compare with members that are queried one at a time. They reveal the CPU
time of this process and of the servers, which on one small machine grows with the number of members.
"""

from __future__ import annotations

import dataclasses
import time
from collections import defaultdict
from collections.abc import Callable, Sequence

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member, ServerState
from ansible_collections.lossless.mysql_ha.plugins.module_utils.topology.observe import Members

from benchmarks.figures import Series
from benchmarks.result import Result
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.machine import Condition, Watch
from harness.progress import log_progress

TARGET = 2.0
_WITHIN = 30.0


def names(count: int) -> str:
    return f"topology_info_{count}"


def multiplied(members: Sequence[Member], count: int) -> tuple[Member, ...]:
    """Return ``count`` members by repeating the given ones under distinct names."""
    return tuple(dataclasses.replace(members[number % len(members)], name=f"m{number + 1}") for number in range(count))


def over(count: int) -> Callable[[Cluster, int, bool], Sequence[Result]]:
    """Return the benchmark for ``count`` members."""

    def run(cluster: Cluster, runs: int, quick: bool) -> Sequence[Result]:
        members = multiplied(cluster.access.members, count)
        measured: dict[str, list[float]] = defaultdict(list)
        conditions: list[Condition] = []
        started_at = time.time()
        _query(cluster, members)  # warm-up: the first call pays for imports
        for _number in range(runs):
            with Watch() as watch:
                alone = max(_query(cluster, (member,)).elapsed for member in cluster.access.members)
                timing = _query(cluster, members)
            measured["ratio"].append(timing.elapsed / timing.slowest)
            measured["elapsed"].append(timing.elapsed * 1000)
            measured["slowest"].append(timing.slowest * 1000)
            measured["slowest_alone"].append(alone * 1000)
            measured["over_slowest_alone"].append(timing.elapsed / alone)
            conditions.append(watch.condition)
        ratios = Series("ratio", tuple(measured.pop("ratio")))
        log_progress(f"{names(count)}: {ratios.median:.2f}")
        phases = {
            name: Series("ratio" if name == "over_slowest_alone" else "ms", tuple(samples))
            for name, samples in measured.items()
        }
        notes = (f"{count} members on {len(cluster.access.members)} servers",)
        version = cluster.primary().version
        return [Result(names(count), ratios, conditions, version, TARGET, phases, notes, started_at)]

    return run


@dataclasses.dataclass(frozen=True)
class _Timing:
    """Seconds for all members together and for the slowest one, including connecting."""

    elapsed: float
    slowest: float


class _Timed(Members):
    """Records when each member was first contacted."""

    def __init__(self, members: Sequence[Member], cluster: Cluster) -> None:
        super().__init__(members, cluster.access.monitor, connect_within=_WITHIN)
        self.contacted_at: dict[str, float] = {}

    def session(self, name: str) -> Session:
        self.contacted_at.setdefault(name, time.monotonic())
        return super().session(name)


def _query(cluster: Cluster, members: Sequence[Member]) -> _Timing:
    pool = _Timed(members, cluster)
    try:
        observation = pool.observe(within=_WITHIN)
    finally:
        pool.close()
    unreachable = [name for name, answer in observation.answers.items() if not isinstance(answer, ServerState)]
    if unreachable:
        raise HarnessError(f"no response from {', '.join(unreachable)}")
    slowest = max(answer.answered_at - pool.contacted_at[name] for name, answer in observation.answers.items())
    return _Timing(observation.elapsed, slowest)
