"""The simulated application: the drill writer, run as a separate process against the write endpoint."""

from __future__ import annotations

import shutil
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import Any

from harness.access import Access, Endpoint
from harness.errors import HarnessError
from harness.paths import WORK
from harness.program import Program

_PREFIX = "writer-"
KEPT, FRESH, PAUSE_MS = 8, 2, 50
"""Persistent connections, per-transaction connections, and the pause between two transactions on each. This gives at
most 200 transactions per second, a load that causes no replication lag."""
PROBE = {"connections": 1, "fresh_connections": 1, "read_timeout": 3.0}
"""The least load that measures an outage, beside clients that saturate the servers."""


def remove_old_logs() -> None:
    """Remove the writer directories of earlier runs."""
    for directory in WORK.glob(f"{_PREFIX}*"):
        shutil.rmtree(directory)


class Writer:
    """Context manager that runs the writer. Its log can be read during and after the run.

    :param directory: where its files go; by default a temporary directory that the next run removes.
    :param prefix: see ``Program``.
    :param load: configuration keys that override the benchmarks' light load.
    :param script: another program with the same arguments and output as the drill writer.
    :param endpoint: overrides the cluster's write endpoint.
    """

    def __init__(
        self,
        reach: Access,
        directory: Path | None = None,
        *,
        prefix: Sequence[str] = (),
        load: Mapping[str, Any] | None = None,
        script: Path | None = None,
        endpoint: Endpoint | None = None,
    ) -> None:
        self.endpoint = endpoint or reach.write_endpoint
        config = {
            "address": self.endpoint.address,
            "port": self.endpoint.port,
            "user": reach.writer.user,
            "password": reach.writer.password,
            "tls_ca": reach.ca,
            "connections": KEPT,
            "fresh_connections": FRESH,
            "pause_ms": PAUSE_MS,
            **(load or {}),
        }
        place = directory or Path(tempfile.mkdtemp(prefix=_PREFIX, dir=WORK))
        self.program = Program("writer", place, config, output="log", prefix=prefix, script=script)
        self._acknowledged: dict[str, list[dict[str, Any]]] = {}

    def __enter__(self) -> Writer:
        self.program.start()
        return self

    def __exit__(self, *_exception: object) -> None:
        self.program.stop()

    def acknowledged(self, server_uuid: str, after: float = 0.0) -> list[dict[str, Any]]:
        """Return the transactions that this server has acknowledged so far, in order of completion.

        :param after: include only those that ended after this Unix time.
        """
        self._read()
        found = [line for line in self._acknowledged.get(server_uuid, []) if line["ended_wall"] > after]
        return sorted(found, key=lambda line: float(line["ended"]))

    def _read(self) -> None:
        for line in self.program.new_lines():
            if line["type"] == "outcome" and line["outcome"] == "acknowledged":
                self._acknowledged.setdefault(line["server_uuid"], []).append(line)

    def elsewhere(self, server_uuid: str) -> list[dict[str, Any]]:
        """Return the transactions acknowledged by any other server, in order of completion."""
        self._read()
        found = [line for uuid, lines in self._acknowledged.items() if uuid != server_uuid for line in lines]
        return sorted(found, key=lambda line: float(line["ended"]))

    def last_acknowledgement(self) -> float:
        """Return the Unix time of the last acknowledgement by any server; 0 if there is none."""
        self.acknowledged("")
        return max((float(lines[-1]["ended_wall"]) for lines in self._acknowledged.values()), default=0.0)

    def wait(self, server_uuid: str, count: int, within: float, after: float = 0.0) -> list[dict[str, Any]]:
        """Wait until that server has acknowledged ``count`` transactions.

        :raises HarnessError: on timeout, or the writer has exited.
        """
        return self._until(lambda: self.acknowledged(server_uuid, after), server_uuid, count, within)

    def wait_elsewhere(self, server_uuid: str, count: int, within: float) -> list[dict[str, Any]]:
        """Wait until other servers have acknowledged ``count`` transactions."""
        return self._until(lambda: self.elsewhere(server_uuid), f"servers other than {server_uuid}", count, within)

    def outage(self, server_uuid: str, within: float) -> float:
        """Wait for writes on another server, and return the seconds since that server's last acknowledgement."""
        first = self.wait_elsewhere(server_uuid, 5, within)[0]
        return float(first["ended"] - self.acknowledged(server_uuid)[-1]["ended"])

    def _until(
        self, poll: Callable[[], list[dict[str, Any]]], by: str, count: int, within: float
    ) -> list[dict[str, Any]]:
        deadline = time.monotonic() + within
        while True:
            found = poll()
            if len(found) >= count:
                return found
            if self.program.ended or time.monotonic() > deadline:
                raise HarnessError(
                    f"{len(found)} of {count} transactions were acknowledged by {by} within {within:g} s;"
                    f" the writer's log is in {self.program.directory}"
                )
            time.sleep(0.05)
