# SPDX-License-Identifier: BSD-2-Clause
"""The catalogue server: serves ``GET /catalogue`` to managers, protected by a token that grants nothing else.

It runs inside another process (``serve``) or on its own: ``python3 -m ...module_utils.backup.answers --config PATH``.
It only reads the repository. It serves plain HTTP, on loopback by default; use a reverse proxy for TLS.
"""

from __future__ import annotations

import threading
import time
from typing import Any, Callable, Optional, Sequence

from .. import service_log
from ..errors import HaError
from ..http_service import HEADERS, Listeners, LogFunction, Reply, Request, Site, as_json, check_token, failure
from ..service_runner import argument_parser, exit_code, on_stop_signal
from . import settings
from .catalogue import catalogue
from .repository import Repository
from .repository_reader import Reader

THREADS = 4
CACHE_S = 5.0
"""Seconds for which a response is cached: reading the repository costs disk I/O, and several managers may poll."""
PATH = "/catalogue"


class CatalogueHandler:
    """Request handler for the catalogue. ``days`` is the PITR window."""

    def __init__(self, repository: Repository, token: str, days: float, clock: Callable[[], float] = time.time) -> None:
        """:raises HaError: ``token_unset``."""
        if not token:
            raise HaError(
                "token_unset",
                "cannot serve the catalogue without a token: it discloses which backups exist",
                next_step="Set token or token_file in the configuration file, and give the manager the same token.",
            )
        self._reader = Reader(repository)
        self._token = token
        self._days = days
        self._clock = clock
        self._lock = threading.Lock()
        self._cached: Optional[dict[str, Any]] = None

    def answer(self, request: Request) -> Reply:
        try:
            check_token(request.authorization, self._token, "the catalogue", "Send it as Authorization: Bearer.")
            if request.target.partition("?")[0] != PATH:
                raise HaError("not_found", "no such route", next_step=f"Request {PATH}.")
            if request.method not in ("GET", "HEAD"):
                raise HaError(
                    "method_not_allowed",
                    "the catalogue is read only",
                    evidence={"allowed": "GET, HEAD"},
                    next_step="Use GET.",
                )
            return as_json(self.catalogue())
        except HaError as error:
            return failure(error)

    def catalogue(self) -> dict[str, Any]:
        """Return the catalogue in the format of ``Catalogue.as_json``."""
        with self._lock:
            now = self._clock()
            if self._cached is None or not 0 <= now - self._cached["at"] < CACHE_S:
                self._cached = catalogue(self._reader.read(), self._days, now).as_json()
            return self._cached


def serve(repository: Repository, *, address: str, port: int, token: str, days: float, log: LogFunction) -> Listeners:
    """Serve requests in threads until ``close()`` is called on the result.

    :raises HaError: ``listen_failed``, ``token_unset``.
    """
    site = Site(CatalogueHandler(repository, token, days).answer, log, "the catalogue", THREADS, HEADERS)
    listeners = Listeners()
    port = listeners.listen(address, port, site)
    log(service_log.INFO, f"serving the catalogue of {repository.cluster} on {address}, port {port}")
    return listeners


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser("mysql-ha-catalogue", "Serve the backup catalogue to managers.", config_path=settings.PATH)
    options = parser.parse_args(arguments)
    stop = threading.Event()
    on_stop_signal(stop.set)
    try:
        config = settings.load(options.config)
        listeners = serve(
            Repository.open(config.directory, config.cluster),
            address=config.listen_address,
            port=config.listen_port,
            token=config.token,
            days=config.policy.promise,
            log=service_log.log,
        )
    except HaError as error:
        service_log.log(service_log.ERROR, str(error))
        return exit_code(error)
    stop.wait()
    listeners.close()
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
