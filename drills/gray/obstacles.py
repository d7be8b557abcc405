"""What applications, firewalls and resolvers do to a cluster during a block."""

from __future__ import annotations

import contextlib
import json
import threading
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import PATH as MANAGER_CONFIG
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Session

from drills.errors import DrillError
from harness import manager
from harness.cluster import Cluster
from harness.hosts import Hosts
from lab.config import CHECKOUT
from lab.errors import LabError
from lab.faults import Target
from lab.names import short_name

_TABLE = "inet drill_gray"
_PINS, _PINS_UNIT = "/var/tmp/drill-names", "drill-names.service"
_FREE_CONNECTIONS = 15


def connect_as_application(cluster: Cluster, name: str) -> Session:
    member = next(each for each in cluster.access.members if each.name == name)
    return Session.connect(name, member.host, member.replication_port, cluster.access.writer, within=5.0)


@contextmanager
def firewall(hosts: Hosts, name: str, rule: str) -> Iterator[None]:
    """Apply an nftables input rule on a host."""
    chain = f"add table {_TABLE}; add chain {_TABLE} arriving {{ type filter hook input priority 0; }}"
    try:
        hosts.run(name, "nft", f"{chain}; add rule {_TABLE} arriving {rule}")
        yield
    finally:
        hosts.run(name, "nft", f"delete table {_TABLE}", check=False)


@contextmanager
def connections_full(cluster: Cluster, name: str) -> Iterator[None]:
    """Lower max_connections, and let an application take every connection that is or becomes free."""
    stop, full = threading.Event(), threading.Event()

    def fill() -> None:
        with ExitStack() as held:
            while not stop.is_set():
                try:
                    held.enter_context(closing(connect_as_application(cluster, name)))
                except HaError as error:
                    if "1040" in str(error):
                        full.set()
                    stop.wait(0.1)

    query = "SELECT @@max_connections, COUNT(*) FROM performance_schema.processlist"
    limit, used = map(int, cluster.hosts.sql(name, query).split())
    cluster.hosts.sql(name, f"SET GLOBAL max_connections = {used + _FREE_CONNECTIONS}")
    thread = threading.Thread(target=fill)
    thread.start()
    try:
        if not full.wait(60):
            raise DrillError(f"{name} still accepts connections")
        yield
    finally:
        stop.set()
        thread.join()
        with contextlib.suppress(LabError):  # a killed server restarts with its limit
            cluster.hosts.sql(name, f"SET GLOBAL max_connections = {limit}")


@contextmanager
def members_by_name(cluster: Cluster) -> Iterator[None]:
    """Give the manager the servers' host names instead of their addresses."""
    hosts, host = cluster.hosts, manager.CONTROL_HOST
    config = json.loads(hosts.run(host, "cat", MANAGER_CONFIG))
    for member in config["clusters"][0]["members"]:
        member["host"] = short_name(member["name"])
    try:
        with _replaced(hosts, host, MANAGER_CONFIG, json.dumps(config)):
            hosts.run(host, "systemctl", "restart", manager.UNIT)
            yield
    finally:
        hosts.run(host, "systemctl", "restart", manager.UNIT)


@contextmanager
def addresses_pinned(hosts: Hosts, name: str) -> Iterator[None]:
    """Run the service that ``site`` installs where members have host names. The lab's inventory has addresses."""
    target, state = Target(hosts.lab, name), f"{_PINS}/addresses.json"
    target.stop_unit(_PINS_UNIT)
    hosts.run(name, "sh", "-ec", f"rm -rf {_PINS}; mkdir {_PINS}; echo {' '.join(hosts.names)} >{_PINS}/members.txt")
    hosts.put(name, _PINS, "pin.py", (CHECKOUT / "roles/server/files/pin_addresses.py").read_text())
    target.start_unit(_PINS_UNIT, "python3", f"{_PINS}/pin.py", _PINS, state)
    try:
        hosts.run(name, "timeout", "30", "sh", "-c", f"until [ -e {state} ]; do sleep 0.2; done")
        yield
    finally:
        target.stop_unit(_PINS_UNIT)


@contextmanager
def no_name_resolution(hosts: Hosts, name: str) -> Iterator[None]:
    """Take the name server and the lab's static names away from a host."""
    with (
        _replaced(hosts, name, "/etc/resolv.conf", "nameserver 127.0.0.1\n"),
        _replaced(hosts, name, "/etc/hosts", "127.0.0.1 localhost\n"),
    ):
        if hosts.run(name, "getent", "-s", "dns", "hosts", "db1", check=False):
            raise DrillError(f"{name} still has a name server")
        yield


@contextmanager
def _replaced(hosts: Hosts, name: str, path: str, text: str) -> Iterator[None]:
    file = Path(f"/proc/{hosts.pid(name)}/root{path}")
    original = file.read_text()
    try:
        file.write_text(text)
        yield
    finally:
        file.write_text(original)
