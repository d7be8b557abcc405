# SPDX-License-Identifier: BSD-2-Clause
"""The catalogue server: serves ``GET /catalogue`` to managers, protected by a token that grants nothing else.

It runs inside another process (``serve``) or on its own: ``python3 -m ...module_utils.backup.answers --config PATH``.
It only reads the repository. It has two endpoints, each with its own token: HTTPS for the managers that the playbooks
register, and plain HTTP, on loopback by default, for a reverse proxy.
"""

from __future__ import annotations

import contextlib
import shutil
import ssl
import threading
import time
from typing import Any, Callable, Optional, Sequence

from ..errors import HaError
from ..service_runner import argument_parser, exit_code, on_stop_signal
from ..services import service_log
from ..services.http_service import HEADERS, Listeners, LogFunction, Reply, Request, Site, as_json, check_token, failure
from . import jobs, restored_copies, settings
from .catalogue import catalogue
from .file_audit import FileAudit
from .repository import Repository
from .repository_reader import Reader

THREADS = 4
CACHE_S = 5.0
"""Seconds for which a response is cached: reading the repository costs disk I/O, and several managers may poll."""
PATH = "/catalogue"


class CatalogueHandler:
    """Request handler for the catalogue. ``days`` is the PITR window. For the waiver, see ``Settings``."""

    def __init__(
        self,
        repository: Repository,
        token: str,
        days: float,
        clock: Callable[[], float] = time.time,
        *,
        allow_unencrypted_offsite: bool = False,
    ) -> None:
        """Prepare to serve the repository's catalogue to clients that present the token.

        :raises HaError: ``token_unset``.
        """
        if not token:
            raise HaError(
                "token_unset",
                "cannot serve the catalogue without a token: it discloses which backups exist",
                next_step="Set token or token_file in the configuration file, and give the manager the same token.",
            )
        self._reader = Reader(repository)
        self._audit = FileAudit(repository)
        self._repository = repository
        self._token = token
        self._days = days
        self._allow_unencrypted_offsite = allow_unencrypted_offsite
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
        """Return the result of ``Catalogue.as_json``, with the jobs, the copies, the free space and the waiver."""
        with self._lock:
            now = self._clock()
            if self._cached is None or not 0 <= now - self._cached["at"] < CACHE_S:
                contents = self._reader.read()
                contents = contents.with_problems(self._audit.problems(contents, now))
                self._cached = catalogue(contents, self._days, now).as_json()
                self._cached["jobs"] = [job.as_result() for job in jobs.read(self._repository)]
                self._cached["copies"] = restored_copies.read(self._repository)
                self._cached["allow_unencrypted_offsite"] = self._allow_unencrypted_offsite
                with contextlib.suppress(OSError, ZeroDivisionError):
                    disk = shutil.disk_usage(self._repository.full)
                    self._cached["free_disk_ratio"] = round(disk.free / (disk.free + disk.used), 3)
            return self._cached


def serve(repository: Repository, *, address: str, port: int, token: str, log: LogFunction, **shown: Any) -> Listeners:
    """Serve requests in threads until ``close()`` is called on the result. ``shown``: see ``CatalogueHandler``.

    :raises HaError: ``listen_failed``, ``token_unset``.
    """
    site = Site(CatalogueHandler(repository, token, **shown).answer, log, "the catalogue", THREADS, HEADERS)
    listeners = Listeners()
    port = listeners.listen(address, port, site)
    log(service_log.INFO, f"serving the catalogue of {repository.cluster} on {address}, port {port}")
    return listeners


def serve_https(repository: Repository, https: settings.Https, *, log: LogFunction, **shown: Any) -> Listeners:
    """Serve requests over TLS in threads until ``close()`` is called on the result.

    :raises HaError: ``config_unreadable``, ``listen_failed``, ``token_unset``.
    """
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    try:
        context.load_cert_chain(https.certificate, https.key)
    except OSError as error:
        raise HaError(
            "config_unreadable",
            f"cannot load the certificate {https.certificate} with its key {https.key}: {error.strerror}",
            evidence={"path": https.certificate},
            next_step=f"Delete {https.certificate}, and run the playbook lossless.mysql_ha.backup to generate another.",
        ) from error
    answer = CatalogueHandler(repository, https.token, **shown).answer
    listeners = Listeners()
    port = listeners.listen(
        https.address, https.port, Site(answer, log, "the catalogue", THREADS, evict_slow=True, tls=context)
    )
    where = https.address or "all addresses"
    log(service_log.INFO, f"serving the catalogue of {repository.cluster} over HTTPS on {where}, port {port}")
    return listeners


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argument_parser("mysql-ha-catalogue", "Serve the backup catalogue to managers.", config_path=settings.PATH)
    options = parser.parse_args(arguments)
    stop = threading.Event()
    on_stop_signal(stop.set)
    with contextlib.ExitStack() as stack:
        try:
            config = settings.load(options.config)
            repository = Repository.open(config.directory, config.cluster)
            shown = {"days": config.policy.promise, "allow_unencrypted_offsite": config.allow_unencrypted_offsite}
            if config.https is not None:
                stack.callback(serve_https(repository, config.https, log=service_log.log, **shown).close)
            if config.token or config.https is None:
                address, port, token = config.listen_address, config.listen_port, config.token
                plain = serve(repository, address=address, port=port, token=token, log=service_log.log, **shown)
                stack.callback(plain.close)
        except HaError as error:
            service_log.log(service_log.ERROR, str(error))
            return exit_code(error)
        stop.wait()
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
