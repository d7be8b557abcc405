# SPDX-License-Identifier: BSD-2-Clause
"""The part of the history that says who asked for each change, and from where.

A request is written before it is carried out, and again with its outcome. The file is separate from the recoveries, so
that requests cannot displace the entries that the failover policy reads.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import threading
from typing import Any, Optional

from ..files import durable_file
from .state_disk import DiskHangs, DiskQueue

FILE = "requests.jsonl"
KEEP = 5000
"""Number of requests to retain. The file is compacted when it holds twice as many."""


@dataclasses.dataclass(frozen=True)
class RequestRecord:
    """An authorized request for a change. The field names are JSON keys.

    :param recovery: the ID of the history entry that it made or acknowledged.
    :param by: as the client states it. ``token`` (its name) and ``peer`` are the manager's own observations.
    :param via: socket, http or https.
    :param outcome: started, done, or an error code.
    """

    id: str
    at: float
    change: str
    cluster: str = ""
    member: str = ""
    recovery: str = ""
    reason: str = ""
    by: str = ""
    token: str = ""
    peer: str = ""
    via: str = ""
    outcome: str = "started"


class RequestLog:
    """The requests in the manager's state directory, or only in memory. Thread-safe."""

    def __init__(self, directory: Optional[str] = None) -> None:
        self._path = os.path.join(directory, FILE) if directory else ""
        self._records: dict[str, dict[str, Any]] = {}
        self._lock = threading.Lock()
        self._disk = DiskQueue()
        # No decision depends on this file, so damage to it must not keep the manager from starting.
        with contextlib.suppress(OSError):
            for line in durable_file.read_complete_lines(durable_file.open_file(self._path, os.O_RDONLY)):
                with contextlib.suppress(ValueError, TypeError):
                    record = RequestRecord(**json.loads(line))
                    self._records[record.id] = dataclasses.asdict(record)

    def record(self, request: RequestRecord) -> None:
        """Add a request, or replace the one with its ID.

        :raises OSError: it is only in memory.
        """
        with self._lock:
            values = self._records[request.id] = dataclasses.asdict(request)
            compacts = len(self._records) > 2 * KEEP
            if compacts:
                self._records = dict(list(self._records.items())[-KEEP:])
            text = "".join(f"{json.dumps(each)}\n" for each in (self._records.values() if compacts else [values]))
            if self._path:
                with contextlib.suppress(DiskHangs):
                    self._disk.run(lambda: self._write(text, compacts))

    def _write(self, text: str, replaces: bool) -> None:
        if replaces:
            durable_file.replace(self._path, text).close()
        else:
            with contextlib.closing(durable_file.DurableFile.open(self._path)) as file:
                file.append(text)

    def entries(self, cluster: str, limit: int) -> list[dict[str, Any]]:
        """Return the requests, newest first. Those for all clusters count for each."""
        with self._lock:
            found = [each for each in self._records.values() if not cluster or each["cluster"] in (cluster, "")]
        return found[::-1][:limit]
