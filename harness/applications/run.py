"""Run applications, and read what they saw.

Each gets ``APP_*`` variables, and serves one request after another: a transaction that inserts and updates a row. For
each it prints the start and end in milliseconds, the row, the stage that it reached, and any error.
"""

from __future__ import annotations

import contextlib
import os
import subprocess
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from harness.access import Endpoint
from harness.applications import programs
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.manager import APPLICATION_HOST
from harness.paths import WORK
from lab.process import wait_until

TABLE = "lossless_drill.request"
_NOT_COMMITTED = ("1290", "1317")


@dataclass(frozen=True)
class Application:
    program: str
    endpoint: Endpoint
    pause_ms: int = 200


@dataclass(frozen=True)
class Request:
    """``stage``: connect, unchanged, changed, commit or done. The times are Unix times."""

    began: float
    ended: float
    row: int
    stage: str
    error: str

    @property
    def is_unknown(self) -> bool:
        return self.stage == "commit" and not any(number in self.error for number in _NOT_COMMITTED)

    @property
    def is_harmless(self) -> bool:
        """Return whether it ended before it had changed anything."""
        return self.stage in ("connect", "unchanged") or self.error == "1317"


@dataclass(frozen=True)
class Running:
    processes: Mapping[str, subprocess.Popen[bytes]]
    directory: Path

    def requests(self, name: str, since: float = 0.0) -> list[Request]:
        """:raises HarnessError: the program has ended."""
        if self.processes[name].poll() is not None:
            raise HarnessError(f"{name} has ended: {(self.directory / f'{name}.stderr').read_text()[-600:]}")
        found = []
        for line in reversed((self.directory / f"{name}.log").read_text().split("\n")[:-1]):
            began, ended, row, stage, error = line.split(" ", 4)
            if int(ended) / 1000 < since:
                break
            found.append(Request(int(began) / 1000, int(ended) / 1000, int(row), stage, error))
        return found[::-1]

    def errors(self, name: str, since: float = 0.0) -> list[Request]:
        return [each for each in self.requests(name, since) if each.error]

    def await_success(self) -> None:
        """Wait until each application has completed a request."""
        now = time.time()
        wait_until(
            lambda: all(any(not each.error for each in self.requests(name, now)) for name in self.processes),
            deadline=60,
            what="a request of each application",
            hint=f"see {self.directory}",
            every=0.3,
        )


def sidecar(endpoint: Endpoint | None) -> Endpoint:
    """Return an endpoint of HAProxy as the application host itself uses it."""
    if endpoint is None:
        raise HarnessError("the lab has no HAProxy: set LAB_HAPROXY=yes")
    return Endpoint("127.0.0.1", endpoint.port)


@contextlib.contextmanager
def running(cluster: Cluster, applications: Mapping[str, Application]) -> Iterator[Running]:
    """Empty the table, and run the applications during the block."""
    directory, login, processes = WORK / "applications", cluster.access.writer, {}
    directory.mkdir(parents=True, exist_ok=True)
    commands = {name: programs.command(each.program) for name, each in applications.items()}
    create = f"CREATE TABLE IF NOT EXISTS {TABLE} (id BIGINT PRIMARY KEY, done INT NOT NULL); TRUNCATE {TABLE}"
    cluster.hosts.sql(cluster.primary().name, f"CREATE DATABASE IF NOT EXISTS lossless_drill; {create}")
    with contextlib.ExitStack() as stack:
        for number, (name, each) in enumerate(applications.items()):
            values = {"HOST": each.endpoint.address, "PORT": each.endpoint.port, "CA": login.ca, "USER": login.user}
            values |= {"PASSWORD": login.password, "PAUSE_MS": each.pause_ms, "FIRST_ID": number * 10**9}
            environment = {**os.environ, **{f"APP_{key}": str(value) for key, value in values.items()}}
            log, errors = (stack.enter_context((directory / f"{name}.{end}").open("w")) for end in ("log", "stderr"))
            command = [*cluster.hosts.network_of(APPLICATION_HOST), *commands[name]]
            processes[name] = stack.enter_context(subprocess.Popen(command, stdout=log, stderr=errors, env=environment))
            stack.callback(processes[name].kill)
        started = Running(processes, directory)
        started.await_success()
        yield started


def pause_mysqld(cluster: Cluster, name: str, seconds: float) -> None:
    script = f"p=$(systemctl show -p MainPID --value mysql); kill -STOP $p; sleep {seconds}; kill -CONT $p"
    cluster.hosts.run(name, "sh", "-c", script)
