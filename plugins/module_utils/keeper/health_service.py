# SPDX-License-Identifier: BSD-2-Clause
"""Serve the HTTP health checks, as a process of its own.

It reads the keeper's status file and nothing else: it holds no credentials, and no request can delay the keeper.
"""

from __future__ import annotations

import argparse
import http.client
import os
import time
from typing import Optional, Sequence

from ..errors import HaError
from ..service_runner import Systemd
from ..services import http_service
from ..services.service_log import ERROR, log
from . import health_routes, status

THREADS = 64
READ_TIMEOUT = 2.0


def probe(address: str, port: int, timeout: float) -> str:
    """Request ``/health``. Return why there was no HTTP answer, or "". ``address`` is the one that it listens on."""
    host = {"": "127.0.0.1", "0.0.0.0": "127.0.0.1", "::": "::1"}.get(address, address)
    connection = http.client.HTTPConnection(host, port, timeout=timeout)
    try:
        connection.request("HEAD", "/health")
        connection.getresponse()
    except (OSError, http.client.HTTPException) as error:
        return str(getattr(error, "strerror", None) or error)
    finally:
        connection.close()
    return ""


def listen(listeners: http_service.Listeners, address: str, port: int, status_file: str) -> int:
    """Start serving, and return the port. An empty address means all addresses, IPv4 and IPv6."""

    def answer(request: http_service.Request) -> http_service.Reply:
        values = status.read(status_file)
        return health_routes.answer(request, values, status.clock())

    site = http_service.Site(answer, log, "the health check service", THREADS, read_s=READ_TIMEOUT, evict_slow=True)
    return listeners.listen(address, port, site)


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(prog="health", description="Serve HTTP health checks for load balancers.")
    parser.add_argument("--address", default="", help="the address to listen on (default: all)")
    parser.add_argument("--port", type=int, required=True)
    parser.add_argument("--status-file", default=status.PATH)
    options = parser.parse_args(arguments)
    try:
        listen(http_service.Listeners(), options.address, options.port, options.status_file)
    except HaError as error:
        log(ERROR, str(error))
        return 1
    systemd = Systemd(os.environ)
    systemd.notify("READY=1")
    while True:
        # systemd restarts a process that no longer answers its own request.
        interval = systemd.watchdog_every or 60.0
        time.sleep(interval)
        if not probe(options.address, options.port, interval):
            systemd.notify("WATCHDOG=1")


if __name__ == "__main__":
    raise SystemExit(main())
