"""What both drills observe: with the mysql client on the hosts, and in the logs of the writers."""

from __future__ import annotations

import itertools
import json
import time
from collections.abc import Callable, Collection, Iterable
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from drills.core.checks import Check, check
from drills.errors import DrillError
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.playbooks import Playbooks
from harness.servers import Servers
from harness.writer import Writer
from lab.errors import LabError

OPERATOR = "drill-operator"
LOAD = {"connections": 2, "fresh_connections": 1, "pause_ms": 60, "read_timeout": 5.0}
_RECORD = "SELECT k, proof FROM lossless_ha.term ORDER BY revision DESC LIMIT 1"
_ACKNOWLEDGEMENT = "SELECT acknowledgement FROM lossless_ha.term ORDER BY revision DESC LIMIT 1"
_SOURCE = "SELECT SOURCE_UUID FROM performance_schema.replication_connection_status WHERE SERVICE_STATE = 'ON'"
_STATUS = "SELECT VARIABLE_VALUE FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Rpl_semi_sync_{}'"


class Stage:
    """``stack`` stops the writers."""

    def __init__(self, cluster: Cluster, directory: Path, stack: ExitStack) -> None:
        self.cluster, self.hosts, self.directory, self.stack = cluster, cluster.hosts, directory, stack
        self.servers = Servers(self.hosts, [member.name for member in cluster.access.members])
        self.playbooks = Playbooks(directory)
        self._writers: list[Writer] = []

    def start(self, writer_in: Callable[[Path], Writer]) -> Writer:
        directory = self.directory / f"writer-{len(self._writers) + 1}"
        directory.mkdir(parents=True)
        self._writers.append(self.stack.enter_context(writer_in(directory)))
        self._writers[-1].wait_elsewhere("", 10, 60)
        return self._writers[-1]

    def primary_among(self, names: Iterable[str]) -> str:
        return Servers(self.hosts, list(names)).primary()

    def record(self, server: str) -> tuple[int, str]:
        ((k, proof),) = self.servers.rows(server, _RECORD)
        return int(k), proof

    def serves(self, server: str) -> bool:
        return self.hosts.sql(server, "SELECT @@read_only OR @@offline_mode") == "0"

    def not_whole(self, active: Collection[str]) -> list[str]:
        """Return why not all servers replicate from a primary among ``active``, and exactly those with semi-sync."""
        primary = self.primary_among(active)
        uuid, found = self.hosts.sql(primary, "SELECT @@server_uuid"), []
        by_sidecars = self.hosts.sql(primary, _ACKNOWLEDGEMENT) == "witness"
        if (
            by_sidecars
            and (clients := int(self.hosts.sql(primary, _STATUS.format("source_clients")))) != len(active) - 1
        ):
            found.append(f"{primary} has {clients} semi-sync replicas")
        for name in self.servers.names:
            if name != primary and self.hosts.sql(name, _SOURCE) != uuid:
                found.append(f"{name} does not replicate from {primary}")
            semi_sync = self.hosts.sql(name, _STATUS.format("source_status" if name == primary else "replica_status"))
            if (semi_sync == "ON") != (name == primary if by_sidecars else name in active):
                found.append(f"semi-sync is {semi_sync} on {name}")
        return found if self.record(primary)[0] else [*found, "k is 0"]

    def reported_rows(self, files: Iterable[tuple[str, str]]) -> set[int]:
        """Return the IDs of the ledger rows in these ``rows.jsonl``, which are given with their hosts."""
        lines = (json.loads(line) for host, path in files for line in self.hosts.run(host, "cat", path).splitlines())
        return {line["key"]["id"] for line in lines if line.get("table") == "ledger"}

    def check_rows(self, primary: str, reported: Collection[int] = ()) -> Check:
        """Stop the writers. Each acknowledged row must be on the primary or reported, and none may be both."""
        for writer in self._writers:
            writer.program.stop()
        acknowledged = {line["id"] for writer in self._writers for line in writer.elsewhere("")}
        present = set(map(int, self.hosts.sql(primary, "SELECT id FROM lossless_drill.ledger").split()))
        missing = acknowledged - present
        wrong = {"missing and not reported": missing - set(reported), "reported but present": present & set(reported)}
        said = f"{len(acknowledged)} acknowledged, {len(missing)} missing, {len(reported)} reported"
        return check("rows", [f"{len(ids)} rows are {what}" for what, ids in wrong.items() if ids], said)


def eventually(name: str, problems: Callable[[], list[str]], within: float = 180.0) -> Check:
    began = time.monotonic()
    while True:
        try:
            found = problems()
        except (HarnessError, LabError) as error:
            found = [str(error)]
        if not found or time.monotonic() > began + within:
            return check(name, found, f"after {time.monotonic() - began:.0f} s")
        time.sleep(1.0)


def commits_since(writer: Writer, since: float) -> list[dict[str, Any]]:
    """Wait for some commits that began after this Unix time, and return all of them."""
    for _second in range(90):
        if len(found := [line for line in writer.elsewhere("") if line["started_wall"] > since]) >= 10:
            return found
        time.sleep(1.0)
    raise DrillError("the writer gets no commits")


def longest_pause(writer: Writer, since: float) -> float:
    commits_since(writer, time.time())
    moments = [line["ended_wall"] for line in commits_since(writer, since)]
    return float(max(later - earlier for earlier, later in itertools.pairwise([since, *moments])))


def expect(name: str, holds: object, said: str) -> Check:
    return check(name, [] if holds else [said], said)
