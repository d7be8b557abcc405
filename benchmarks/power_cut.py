"""A power cut on all hosts, including the manager's: the time from the second mysqld responding to the first write.

Two of three servers are a quorum. The first write is the first one acknowledged to an application through the VIP. No
operator intervenes. ``second_mysqld`` in ``phases`` is the time from the power cut until that mysqld responded.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

from benchmarks.figures import Series
from benchmarks.result import Result
from benchmarks.sample_collector import SampleCollector
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.manager import CONTROL_HOST
from harness.writer import Writer

NAME = "power_cut"
TARGET = 3.0
GONE = "host_gone"
MIN_COMMITS_BEFORE, MIN_COMMITS_AFTER = 100, 20
WITHIN = 120.0
_POLL_INTERVAL = 0.05


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    cluster.repair()
    version = cluster.primary().version
    answers: list[float] = []
    collected = SampleCollector(NAME, "s", runs, TARGET)
    for _number in range(runs):
        collected.take(lambda: _once(cluster, answers), cluster.repair)
    yield collected.result(version, {"second_mysqld": Series("s", tuple(answers))})


def _once(cluster: Cluster, answers: list[float]) -> tuple[float, str]:
    members, hosts = cluster.access.members, cluster.hosts
    names = [*(member.name for member in members), CONTROL_HOST]
    with Writer(cluster.access) as writer, ThreadPoolExecutor(len(names) + len(members)) as pool:
        writer.wait(cluster.primary().server_uuid, MIN_COMMITS_BEFORE, 60)
        try:
            list(pool.map(lambda name: hosts.inject(name, GONE), names))
            power_cut_at = time.time()
            answering = [pool.submit(_first_login, member, cluster.access.admin) for member in members]
        finally:
            list(pool.map(lambda name: hosts.heal(name, GONE), names))
        second = sorted(each.result() for each in answering)[1]
        first = _first_write(writer, power_cut_at)
    answers.append(second - power_cut_at)
    return first - second, f"the second mysqld responded {second - power_cut_at:.1f} s after the power cut"


def _first_login(member: Member, admin: Login) -> float:
    """Return when a server accepts a login again, in epoch seconds.

    :raises HarnessError: it does not within the timeout.
    """
    ends = time.monotonic() + WITHIN
    while time.monotonic() < ends:
        try:
            Session.connect(member.name, member.host, member.replication_port, admin, within=1.0).close()
        except HaError:
            time.sleep(_POLL_INTERVAL)
        else:
            return time.time()
    raise HarnessError(f"{member.name} is still unreachable {WITHIN:g} s after the power cut")


def _first_write(writer: Writer, power_cut_at: float) -> float:
    """Return when the first write after the power cut was acknowledged, in epoch seconds."""
    ends = time.monotonic() + WITHIN
    while time.monotonic() < ends:
        after = [line for line in writer.elsewhere("") if line["ended_wall"] > power_cut_at]
        if len(after) >= MIN_COMMITS_AFTER:
            return float(after[0]["ended_wall"])
        time.sleep(_POLL_INTERVAL)
    raise HarnessError(f"no client could write within {WITHIN:g} s of the power cut")
