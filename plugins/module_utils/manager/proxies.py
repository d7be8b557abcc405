# SPDX-License-Identifier: BSD-2-Clause
"""Poll the reports of each cluster's HAProxy hosts, all on one background thread.

The role ``haproxy`` lists a cluster's proxies in a file next to the manager's configuration. That needs no password, no
setting of another cluster and no restart.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import json
import os
import re
import threading
import time
import urllib.parse
from typing import Optional

from . import proxy_report
from .config import PATH, ClusterConfig
from .proxy_report import FRESH, ProxyReport, Reading

__all__ = ["Proxies", "ProxyReport"]

INTERVAL = 1.0
TIMEOUT = 2.0
"""Seconds for a whole request, however slowly the answer arrives."""
MAX_BYTES = 128 * 1024
NOT_POLLED = "it has not been polled yet"
_DIRECTORY = os.path.dirname(PATH)
_CHUNK = re.compile(rb"([0-9A-Fa-f]{1,16})\r\n")
_REGISTER = "run the playbook lossless.mysql_ha.haproxy"


@dataclasses.dataclass(frozen=True)
class _Endpoint:
    """Where a proxy reports. ``problem``: why it cannot be polled."""

    name: str
    host: str = ""
    port: int = 0
    path: str = ""
    problem: str = ""


@dataclasses.dataclass
class _Proxy:
    endpoint: _Endpoint
    reading: Optional[Reading] = None
    error: str = NOT_POLLED
    request: Optional[asyncio.Task[None]] = None

    def report(self, now: float) -> ProxyReport:
        reading = self.reading
        if reading is not None and now - reading.at <= FRESH:
            return reading.report(self.endpoint.name)
        return ProxyReport(self.endpoint.name, error=self.endpoint.problem or self.error or "its report is outdated")

    async def poll(self, members: tuple[str, ...]) -> None:
        try:
            states = proxy_report.parse(await asyncio.wait_for(_fetch(self.endpoint), TIMEOUT), members)
        except asyncio.TimeoutError:
            cause = "timed out; check that the host is up, and open that port for the manager"
        except OSError as error:
            reason = os.strerror(error.errno) if error.errno and error.errno > 0 else str(error)
            cause = f"{reason}; open that port for the manager, or {_REGISTER}"
        except ValueError as error:
            cause = f"{error}; {_REGISTER}"
        else:
            self.reading, self.error = proxy_report.advance(self.reading, states, time.monotonic()), ""
            return
        self.error = f"port {self.endpoint.port} of {self.endpoint.host}: {cause}"


@dataclasses.dataclass
class _Cluster:
    members: tuple[str, ...] = ()
    proxies: tuple[_Proxy, ...] = ()


class Proxies:
    """The latest report of every registered proxy. No method waits for the network or a disk."""

    def __init__(self, directory: str = _DIRECTORY) -> None:
        self._directory = directory
        self._clusters: dict[str, _Cluster] = {}
        self._thread: Optional[threading.Thread] = None
        self._closed = False

    def tick(self, config: ClusterConfig) -> None:
        """Keep polling this cluster's proxies. An InnoDB Cluster has none."""
        if config.innodb_cluster:
            self.forget(config.name)
            return
        self._clusters.setdefault(config.name, _Cluster()).members = tuple(member.name for member in config.members)
        if not self._closed and (self._thread is None or not self._thread.is_alive()):
            self._thread = threading.Thread(target=lambda: asyncio.run(self._run()), name="proxies", daemon=True)
            self._thread.start()

    def of(self, cluster_name: str) -> tuple[ProxyReport, ...]:
        """Return one report for each of the cluster's proxies, including those that do not answer."""
        now = time.monotonic()
        return tuple(proxy.report(now) for proxy in self._clusters.get(cluster_name, _Cluster()).proxies)

    def forget(self, name: str) -> None:
        self._clusters.pop(name, None)

    def close(self) -> None:
        self._closed = True

    async def _run(self) -> None:
        while not self._closed:
            for name, cluster in self._clusters.copy().items():
                known = {proxy.endpoint: proxy for proxy in cluster.proxies}
                cluster.proxies = tuple(known.get(each) or _Proxy(each) for each in _registered(self._directory, name))
                for proxy in cluster.proxies:
                    if not proxy.endpoint.problem and (proxy.request is None or proxy.request.done()):
                        proxy.request = asyncio.create_task(proxy.poll(cluster.members))
            await asyncio.sleep(INTERVAL)


def _registered(directory: str, cluster: str) -> list[_Endpoint]:
    """Read the cluster's proxies. A damaged file counts as one proxy that does not report."""
    path = os.path.join(directory, f"proxies.{urllib.parse.quote(cluster, safe='')}.json")
    try:
        with open(path, encoding="utf-8") as file:
            return [
                _Endpoint(str(each["name"]), str(each["host"]), int(each["port"]), str(each["path"]))
                if 0 < each["port"] <= 65535
                else _Endpoint(str(each["name"]), problem="haproxy_report_port turns its report off")
                for each in json.load(file)["proxies"]
            ]
    except FileNotFoundError:
        return []
    except (OSError, ValueError, KeyError, TypeError):
        return [_Endpoint("HAProxy", problem=f"cannot read {path}; {_REGISTER}")]


async def _fetch(endpoint: _Endpoint) -> str:
    """Return the body of the report. No redirect is followed."""
    reader, writer = await asyncio.open_connection(endpoint.host, endpoint.port)
    answer = b""
    with contextlib.closing(writer):
        writer.write(f"GET {endpoint.path};csv HTTP/1.0\r\n\r\n".encode())
        while chunk := await reader.read(MAX_BYTES):
            answer += chunk
            if len(answer) > MAX_BYTES:
                raise ValueError(f"the answer is longer than {MAX_BYTES} bytes")
    if not re.match(rb"HTTP/1\.[01] 200 ", answer):
        raise ValueError("it has no report for this cluster")
    head, _blank_line, body = answer.partition(b"\r\n\r\n")
    # HAProxy may send chunks even to an HTTP/1.0 client.
    return (_join_chunks(body) if b"chunked" in head.lower() else body).decode("ascii", "replace")


def _join_chunks(body: bytes) -> bytes:
    chunks: list[bytes] = []
    offset = 0
    while header := _CHUNK.match(body, offset):
        size = int(header[1], 16)
        if not size:
            return b"".join(chunks)
        chunks.append(body[header.end() : header.end() + size])
        offset = header.end() + size + len(b"\r\n")
    raise ValueError("the answer is incomplete")
