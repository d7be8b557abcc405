"""The HAProxy instance on the lab's application host: its status, its reload, and mutants of its configuration."""

from __future__ import annotations

import json
import re
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

from harness.access import Endpoint
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.manager import APPLICATION_HOST


def wait_until(condition: Callable[[], object], within: float, what: str) -> float:
    """Return the seconds until ``condition`` was true.

    :raises HarnessError: it was not true in time.
    """
    began = time.monotonic()
    while not condition():
        if time.monotonic() - began > within:
            raise HarnessError(f"not within {within:g} s: {what}")
        time.sleep(0.2)
    return time.monotonic() - began


class Instance:
    """:raises HarnessError: the lab has no HAProxy."""

    def __init__(self, cluster: Cluster) -> None:
        access = cluster.access
        if access.haproxy_writer is None or access.haproxy_reader is None:
            raise HarnessError("the lab has no host in mysql_haproxy; run: LAB_HAPROXY=yes make managed")
        self.writer: Endpoint = access.haproxy_writer
        self.reader: Endpoint = access.haproxy_reader
        self._hosts, self._name = cluster.hosts, access.cluster
        self._members = [member.name for member in access.members]

    def status(self) -> dict[str, Any]:
        """Return what ``mysql-ha-haproxy status`` prints."""
        return dict(json.loads(self._hosts.run(APPLICATION_HOST, "mysql-ha-haproxy", "status", self._name)))

    def wait_for(self, primary: str) -> None:
        """Return when the health checks show that primary, and every other member as a replica."""
        expected = {"primary": [primary], "replicas": [name for name in self._members if name != primary]}
        wait_until(lambda: expected.items() <= self.status().items(), 60, f"HAProxy routes to {expected}")

    def reload(self) -> None:
        """Return when a new process serves."""
        before = self.status()["pid"]
        self._hosts.run(APPLICATION_HOST, "systemctl", "reload", f"lossless-mysql-ha-haproxy@{self._name}")
        wait_until(lambda: self.status()["pid"] != before, 15, "a new HAProxy process after the reload")

    @contextmanager
    def edited(self, pattern: str, replacement: str) -> Iterator[None]:
        """Run with a changed configuration for a while."""
        directory, file = "/etc/lossless-mysql-ha/haproxy", f"{self._name}.cfg"
        path = f"{directory}/{file}"
        changed, count = re.subn(pattern, replacement, self._hosts.run(APPLICATION_HOST, "cat", path))
        if not count:
            raise HarnessError(f"{path} has no match for {pattern}")
        self._hosts.run(APPLICATION_HOST, "mv", path, f"{path}.original")
        try:
            self._hosts.put(APPLICATION_HOST, directory, file, f"{changed}\n")
            self.reload()
            yield
        finally:
            self._hosts.run(APPLICATION_HOST, "mv", f"{path}.original", path)
            self.reload()
