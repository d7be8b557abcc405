# SPDX-License-Identifier: BSD-2-Clause
"""Polls the backup hosts for their catalogues every 30 seconds, in worker threads that never delay a failover.

An unreachable backup host is reported as such, together with its last catalogue and when that was received.
"""

from __future__ import annotations

import concurrent.futures
import contextlib
import dataclasses
import http.client
import json
import random
import socket
import ssl
import time
import urllib.parse
from typing import Any, Callable, Mapping, Optional

from ..errors import HaError
from .backup_hosts import REGISTER, BackupHost
from .config import ClusterConfig

POLL_INTERVAL = 30.0
TIMEOUT = 5.0
"""Timeout for a complete response, in seconds."""
LIMIT = 2 << 20
"""Maximum size of a response, in bytes."""
THREADS = 4
PATH = "/catalogue"

FetchCatalogue = Callable[[BackupHost], Mapping[str, Any]]


@dataclasses.dataclass(frozen=True)
class CatalogueState:
    """A cluster's newest catalogue, when it was received (``at``) and why the last request failed (``trouble``)."""

    catalogue: Optional[Mapping[str, Any]] = None
    at: Optional[float] = None
    asked_at: Optional[float] = None
    trouble: str = ""

    def as_json(self) -> dict[str, Any]:
        return {"asked_at": self.asked_at, "known_at": self.at, "trouble": self.trouble, "catalogue": self.catalogue}


def fetch_catalogue(host: BackupHost) -> Mapping[str, Any]:
    """Fetch the catalogue from a backup host.

    :raises HaError: ``backup_host_silent`` (unreachable), ``backup_host_refuses``.
    """
    if host.problem:
        raise HaError("backup_host_silent", host.problem, next_step=REGISTER)
    until = time.monotonic() + TIMEOUT
    try:
        with contextlib.closing(_connection(host)) as connection:
            headers = {"Authorization": f"Bearer {host.token}", "Accept": "application/json"}
            path = urllib.parse.urlsplit(host.url).path.rstrip("/") + PATH
            connection.request("GET", path, headers=headers)
            response = connection.getresponse()
            text = _read(response, until)
    except (OSError, ValueError, http.client.HTTPException) as error:
        why = "timed out" if isinstance(error, socket.timeout) else str(error) or type(error).__name__
        raise HaError("backup_host_silent", f"{host.name} is unreachable: {why}", next_step=_NEXT_STEP) from error
    try:
        catalogue = json.loads(text)
    except (ValueError, RecursionError):
        catalogue = None
    if response.status != 200 or not isinstance(catalogue, dict) or "promise" not in catalogue:
        why = str(catalogue.get("message"))[:200] if isinstance(catalogue, dict) else "the response is not a catalogue"
        raise HaError("backup_host_refuses", f"{host.name}: status {response.status}: {why}", next_step=_NEXT_STEP)
    return catalogue


def _connection(host: BackupHost) -> http.client.HTTPConnection:
    """Create the connection to a backup host.

    :raises OSError: the CA file cannot be read.
    """
    parts = urllib.parse.urlsplit(host.url)
    if parts.scheme != "https":
        return http.client.HTTPConnection(parts.hostname or "", parts.port, timeout=TIMEOUT)
    if host.certificate:
        # The certificate itself identifies the host, under any name or address.
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.load_verify_locations(cadata=host.certificate)
    else:
        context = ssl.create_default_context(cafile=host.ca)
    return http.client.HTTPSConnection(parts.hostname or "", parts.port, timeout=TIMEOUT, context=context)


_NEXT_STEP = (
    "Run systemctl status lossless-mysql-ha-catalogue on the backup host, and check that its firewall admits the"
    " manager. After a change of that host or its token, run the playbook lossless.mysql_ha.backup."
)


def _read(response: http.client.HTTPResponse, until: float) -> bytes:
    """Read the whole response, with ``until`` as the overall deadline however slowly the bytes arrive.

    :raises OSError: the deadline passed, or the response is too large.
    """
    found = bytearray()
    while True:
        part = response.read1(65536)
        if not part:
            return bytes(found)
        found += part
        if time.monotonic() > until:
            raise socket.timeout
        if len(found) > LIMIT:
            raise OSError("the response is too large")


@dataclasses.dataclass
class _Entry:
    """The polling state of one cluster. ``due`` is on the monotonic clock."""

    host: BackupHost
    due: float
    known: CatalogueState = CatalogueState()
    busy: bool = False


class Backups:
    """The backup status of each cluster. The main loop calls ``tick``, which never blocks."""

    def __init__(
        self,
        trouble: Callable[[str, str], None],
        *,
        ask: FetchCatalogue = fetch_catalogue,
        clock: Callable[[], float] = time.monotonic,
        wall: Callable[[], float] = time.time,
        chance: Callable[[], float] = random.random,
    ) -> None:
        self._log_error = trouble
        self._ask = ask
        self._clock = clock
        self._wall = wall
        self._chance = chance
        self._entries: dict[str, _Entry] = {}
        self._workers = concurrent.futures.ThreadPoolExecutor(THREADS, "backups")

    def of(self, cluster: str) -> Optional[CatalogueState]:
        """Return the cluster's catalogue state, or None if it has no backup host configured."""
        entry = self._entries.get(cluster)
        return entry.known if entry else None

    def tick(self, config: ClusterConfig) -> None:
        """Start a request to the cluster's backup host if one is due."""
        host, entry = config.backups, self._entries.get(config.name)
        if host is None:
            self._entries.pop(config.name, None)
            return
        if entry is None or entry.host != host:
            entry = self._entries[config.name] = _Entry(host, self._clock())
        if not entry.busy and entry.due <= self._clock():
            entry.busy = True
            self._workers.submit(self._poll, config.name, entry).add_done_callback(self._on_done)

    def _poll(self, name: str, entry: _Entry) -> None:
        before = entry.known
        try:
            catalogue = self._ask(entry.host)
            if catalogue.get("cluster") != name:
                raise HaError(
                    "backup_host_foreign",
                    f"{entry.host.name} has the backups of {str(catalogue.get('cluster'))[:100]}, not of {name}",
                    next_step="Correct backups.url of this cluster.",
                )
            now = self._wall()
            entry.known = CatalogueState(catalogue, now, now)
        except HaError as error:
            entry.known = dataclasses.replace(before, asked_at=self._wall(), trouble=error.message)
            if not before.trouble:
                self._log_error(name, str(error))
        finally:
            # Jitter spreads the requests of hundreds of clusters.
            entry.due = self._clock() + POLL_INTERVAL * (0.9 + self._chance() / 5)
            entry.busy = False

    def _on_done(self, done: concurrent.futures.Future[None]) -> None:
        error = None if done.cancelled() else done.exception()
        if error is not None:
            self._log_error("", f"{type(error).__name__}: {error}")

    def forget(self, cluster: str) -> None:
        self._entries.pop(cluster, None)

    def close(self) -> None:
        self._workers.shutdown(wait=True, cancel_futures=True)
