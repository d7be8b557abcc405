"""The drills on routed zones: scenarios of the matrix, through HAProxy and by the manager, each with a mutant."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager

from drills import single
from drills.errors import DrillError
from drills.run import Mutant
from harness.access import Endpoint
from harness.cluster import Cluster
from harness.haproxy import WRITER, HAProxy

_TABLE = "inet lab_mutant"


def _endpoint(cluster: Cluster, name: str) -> Endpoint:
    return next(Endpoint(one.host, one.replication_port) for one in cluster.access.members if one.name == name)


def static_backend(cluster: Cluster, primary: str) -> AbstractContextManager[None]:
    """Make the balancer use only the current primary."""
    haproxy = HAProxy(cluster)
    others = [one.path for one in haproxy.servers(WRITER) if one.address != _endpoint(cluster, primary).address]
    return haproxy.changed(
        [f"set server {path} state maint" for path in others], [f"set server {path} state ready" for path in others]
    )


@contextmanager
def port_without_lease(cluster: Cluster, primary: str) -> Iterator[None]:
    """Replace the primary's write port with a plain port forward, which no lease closes."""
    forward = f"tcp dport {cluster.access.write_ports[primary]} redirect to :{_endpoint(cluster, primary).port}"
    script = [f"add table {_TABLE}"]
    for hook in ("prerouting", "output"):
        script += [
            f"add chain {_TABLE} {hook} {{ type nat hook {hook} priority -100; }}",
            f"add rule {_TABLE} {hook} fib daddr type local {forward}",
        ]
    cluster.hosts.run(primary, "nft", ";".join(script))
    try:
        yield
    finally:
        cluster.hosts.run(primary, "nft", f"delete table {_TABLE}")


def direct_port(cluster: Cluster, primary: str) -> AbstractContextManager[None]:
    """Make the balancer connect to mysqld's own port instead of the write port."""
    haproxy, direct = HAProxy(cluster), _endpoint(cluster, primary)
    servers = [one for one in haproxy.servers(WRITER) if one.address == direct.address]
    return haproxy.changed(
        [f"set server {one.path} addr {one.address} port {direct.port}" for one in servers],
        [f"set server {one.path} addr {one.address} port {one.port}" for one in servers],
    )


DRILLS: Mapping[str, Mapping[str, Mutant]] = {
    "routed_crash": {"static_backend": static_backend},
    "routed_partition": {"port_without_lease": port_without_lease},
    "routed_shutdown": {"direct_port": direct_port},
}
"""The mutants of each drill."""


def run(cluster: Cluster, name: str, seed: int, mutant: str = "") -> int:
    """Run a drill and return the exit status: 0 if there was no violation and the cluster is healthy again."""
    if not cluster.hosts.lab.where.routed:
        raise DrillError(f"{name} needs a lab with routed zones; run: make drill SCENARIO={name}")
    return single.run(cluster, name, seed, mutant, DRILLS[name].get(mutant))
