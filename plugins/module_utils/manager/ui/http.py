# SPDX-License-Identifier: BSD-2-Clause
"""The listeners of the manager's HTTP service, on TCP, TLS and a Unix socket. ``routes.py`` handles the requests.

The service shares its process with the monitoring loop, so its resource use must stay bounded: see ``http_service``.
"""

from __future__ import annotations

import dataclasses
import ipaddress
import os
import socket
import stat
import time
from typing import Mapping, Optional

from ...errors import HaError
from ...services.http_service import (
    READ_S,
    BoundedServer,
    Listeners,
    LogFunction,
    Reply,
    Request,
    Site,
    listen_error,
    resolve,
)
from ..access import Https
from ..api import Api
from ..request_log import RequestLog
from . import routes
from .certificate import Certificate

THREADS, SOCKET_THREADS = 16, 8
"""Concurrent requests over TCP and over the Unix socket. Separate, so TCP clients cannot lock out the operator."""

EXPLAIN_CACHE_S = 10.0
"""Seconds for which an ``explain`` result is cached for TCP clients. The Unix socket always gets a fresh one."""


def _site(
    front: routes.Context, *, trusted: bool, threads: int, read_s: float, tls: Optional[Certificate] = None
) -> Site:
    def answer(request: Request) -> Reply:
        return routes.answer(front, request, time.time())

    return Site(
        answer, front.log, "the manager", threads, routes.HEADERS, trusted, read_s, evict_slow=not trusted, tls=tls
    )


class Server:
    """The running HTTP service. ``port``: the TCP port, or 0 without TCP; ``https_port``: the same for TLS."""

    def __init__(self, log: LogFunction) -> None:
        self._log = log
        self._listeners = Listeners()
        self._socket: Optional[tuple[str, int, int]] = None
        self.port = self.https_port = 0

    def listen_tcp(
        self, shared: routes.Context, address: str, port: int, read_s: float, tls: Optional[Certificate] = None
    ) -> int:
        try:
            target = resolve(address, port)[1]
        except OSError as error:
            raise listen_error(f"{address}, port {port}", error.strerror or str(error)) from error
        loopback = ipaddress.ip_address(str(target[0]).partition("%")[0]).is_loopback
        # DNS rebinding cannot pass a browser's check of the certificate.
        front = dataclasses.replace(shared, loopback=loopback and not tls, via="https" if tls else "http")
        port = self._listeners.listen(
            address, port, _site(front, trusted=False, threads=THREADS, read_s=read_s, tls=tls)
        )
        note = "" if front.token or front.tokens else ", read-only: no token is configured"
        self._log(6, f"{front.via.upper()} on {address}, port {port}{note}")
        return port

    def listen_socket(self, api: Api, requests: RequestLog, path: str, read_s: float) -> None:
        front = routes.Context(api, "", False, self._log, routes.Explainer(api, 0.0), requests=requests, via="socket")
        site = _site(front, trusted=True, threads=SOCKET_THREADS, read_s=read_s)
        _remove_stale_socket(path)
        # Create the socket with its final mode: permissions are checked at connect time, so a later chmod would race.
        mask = os.umask(0o177)
        try:
            listener = BoundedServer(path, site, socket.AF_UNIX)
        except OSError as error:
            raise listen_error(path, error.strerror or str(error)) from error
        finally:
            os.umask(mask)
        found = os.stat(path)
        self._socket = (path, found.st_dev, found.st_ino)
        self._listeners.start(listener, "http-socket")
        self._log(6, f"HTTP on {path}")

    def close(self) -> None:
        """Stop listening, without waiting for requests in progress."""
        self._listeners.close()
        if self._socket is not None:
            path, device, inode = self._socket
            self._socket = None
            try:
                found = os.stat(path)
                if (found.st_dev, found.st_ino) == (device, inode):
                    os.unlink(path)
            except FileNotFoundError:
                return


def serve(
    api: Api,
    *,
    address: str = "127.0.0.1",
    port: int = 0,
    socket_path: str = "",
    token: str = "",
    tokens: Optional[Mapping[str, str]] = None,
    https: Optional[Https] = None,
    state_directory: Optional[str] = None,
    log: LogFunction,
    read_s: float = READ_S,
) -> Server:
    """Listen on TCP (unless ``address`` is empty) and on a Unix socket (unless its path is empty), in threads.

    :param port: 0 for any free port: see ``Server.port``.
    :param token: authorizes changes over TCP, as do the named ``tokens``. Without any, TCP is read-only.
    :param state_directory: where the requests for changes are recorded.
    :param log: the log function; takes a syslog priority and a line.
    :param read_s: timeout for receiving a request, in seconds.
    :raises HaError: ``listen_failed``.
    """
    server, requests = Server(log), RequestLog(state_directory)
    certificate = Certificate(https, log) if https else None
    shared = routes.Context(
        api,
        token,
        False,
        log,
        routes.Explainer(api, EXPLAIN_CACHE_S),
        tokens=tokens or {},
        requests=requests,
        https_expiry=certificate.expiry if certificate else None,
    )
    try:
        if socket_path:
            server.listen_socket(api, requests, socket_path, read_s)
        if address:
            server.port = server.listen_tcp(shared, address, port, read_s)
        if https:
            server.https_port = server.listen_tcp(shared, https.address, https.port, read_s, certificate)
    except HaError:
        server.close()
        raise
    return server


def _remove_stale_socket(path: str) -> None:
    """Remove the stale socket of a manager that has exited. Never remove any other file."""
    try:
        if not stat.S_ISSOCK(os.lstat(path).st_mode):
            raise listen_error(path, "the file exists and is not a socket")
    except FileNotFoundError:
        return
    with socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as probe:
        probe.settimeout(1.0)
        try:
            probe.connect(path)
        except ConnectionRefusedError:
            os.unlink(path)
            return
        except OSError as error:
            raise listen_error(path, error.strerror or str(error)) from error
    raise listen_error(path, "another manager is listening on it")
