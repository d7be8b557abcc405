"""The cases of ``cluster_overload``: the primary of an InnoDB Cluster commits faster than its secondaries apply."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Iterator, Sequence

from ansible_collections.lossless.mysql_ha.plugins.module_utils.flow_control.plan import GROUP_DEFAULT_THRESHOLD
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.flow_control import THRESHOLDS
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group.state import PREFIX

from drills.core.checks import Check
from drills.group.judge import equal, within
from drills.overload.stage import LONGEST_OUTAGE, slow_appliers
from harness import sysbench
from harness.access import Endpoint
from harness.hosts import KILLED
from harness.innodb_cluster import ROUTER, WITHIN, InnoDBCluster
from harness.writer import Writer
from lab.process import wait_until

_SERVICE = "lossless-mysql-ha-group"
_EXPEL_SECONDS = 7.0


@contextlib.contextmanager
def _overloaded(cluster: InnoDBCluster) -> Iterator[tuple[str, str]]:
    (name, uuid), router = cluster.primary(), Endpoint(*ROUTER)
    with (
        slow_appliers(cluster.hosts, cluster.secondaries(), 300_000),
        sysbench.full_load(cluster.hosts, name, router, ["insert"]) as load,
        load.running(router, "insert"),
    ):
        yield name, uuid


def crash(cluster: InnoDBCluster, writer: Writer) -> Sequence[Check]:
    with _overloaded(cluster) as (name, uuid):
        writer.wait(uuid, 1, WITHIN, after=time.time() + 40)
        cluster.hosts.kill(name)
        outage = writer.outage(uuid, WITHIN)
    cluster.hosts.heal(name, KILLED)
    return [within("in_time", outage, _EXPEL_SECONDS + LONGEST_OUTAGE)]


def service_killed(cluster: InnoDBCluster, _writer: Writer) -> Sequence[Check]:
    def threshold() -> int:
        return min(int(cluster.hosts.sql(name, f"SELECT @@GLOBAL.{PREFIX}{each}")) for each in THRESHOLDS)

    with _overloaded(cluster) as (name, _uuid):
        hint = f"see the journal of {_SERVICE} on {name}"
        wait_until(lambda: threshold() < GROUP_DEFAULT_THRESHOLD, deadline=60, what="flow control", hint=hint)
        try:
            cluster.hosts.run(name, "sh", "-c", f"systemctl kill -s KILL {_SERVICE}; systemctl stop {_SERVICE}")
            return [equal("released", threshold(), GROUP_DEFAULT_THRESHOLD)]
        finally:
            cluster.hosts.run(name, "systemctl", "start", _SERVICE)
