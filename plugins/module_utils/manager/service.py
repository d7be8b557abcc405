# SPDX-License-Identifier: BSD-2-Clause
"""The manager process: ``python3 -m ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.service``.

``--check`` only validates the configuration. Otherwise the manager runs until SIGTERM, and reloads the file on SIGHUP
or when it changes. An invalid file is logged, and the old settings stay in effect.
"""

from __future__ import annotations

import os
import resource
import signal
import threading
from typing import Any, Callable, Optional, Protocol, Sequence

from ..advice.read import ask
from ..errors import HaError
from ..service_runner import argument_parser, exit_code, on_stop_signal
from ..services.service_log import ERROR, INFO, log, write_in_background
from . import config
from .api import Api
from .config import Config
from .failover_connections import FailoverConnections
from .forced_promotions import read_promotions
from .history import History
from .proxies import Proxies
from .ui import certificate, http
from .watch import Log, Manager
from .withdrawals import read_from_primary

CONFIG_CHECK_INTERVAL = 2.0
"""Seconds between two checks of the configuration file."""


OPEN_FILES = 65536
"""The open file limit to request, if the system allows. The usual 1024 is enough for only 300 clusters of 3."""


class HttpService(Protocol):
    """What ``serve`` returns: the running HTTP service."""

    def close(self) -> None: ...


Serve = Callable[[Api, Config, Log], HttpService]
"""Starts the configured HTTP service in its own threads. Raises ``HaError``."""

# Settings that are read only at startup.
_FIXED = (
    "listen_address",
    "listen_port",
    "listen_socket",
    "token",
    "tokens",
    "https",
    "state_directory",
    "recoveries_at_once",
)


class Reloader:
    """A thread that reloads the configuration on request, or when the file changes."""

    def __init__(self, path: str, current: Config, manager: Manager, log_line: Log) -> None:
        self._path = path
        self._current = current
        self._manager = manager
        self._log = log_line
        self._reload_requested = threading.Event()
        self._end = threading.Event()
        self._seen = _stamp(path)
        self._thread = threading.Thread(target=self._run, name="reloader", daemon=True)

    def start(self) -> None:
        self._thread.start()

    def request_reload(self) -> None:
        """Request a reload now. Safe to call from any thread and from a signal handler."""
        self._reload_requested.set()

    def stop(self) -> None:
        self._end.set()
        self._reload_requested.set()

    def _run(self) -> None:
        while not self._end.is_set():
            requested = self._reload_requested.wait(CONFIG_CHECK_INTERVAL)
            self._reload_requested.clear()
            if not self._end.is_set():
                self.check(requested)

    def check(self, requested: bool) -> None:
        """Reload the file if it has changed, or if a reload was requested."""
        stamp = _stamp(self._path)
        if stamp == self._seen and not requested:
            return
        self._seen = stamp
        try:
            fresh = config.load(self._path)
        except HaError as error:
            self._log(ERROR, f"cannot reload the configuration, keeping the old settings: {error}")
            return
        if fresh == self._current:
            return
        fixed = [name for name in _FIXED if getattr(fresh, name) != getattr(self._current, name)]
        if fixed:
            self._log(ERROR, f"{', '.join(fixed)}: changed in {self._path}, takes effect after a restart")
        self._current = fresh
        self._manager.reload(fresh)
        self._log(INFO, f"reloaded {self._path}: {len(fresh.clusters)} clusters")


def _stamp(path: str) -> tuple[int, int, int]:
    try:
        found = os.stat(path)
    except OSError:
        return (0, 0, 0)
    return (found.st_mtime_ns, found.st_size, found.st_ino)


def run(path: str, settings: Config, serve: Serve) -> None:
    """Monitor the clusters until SIGTERM or SIGINT.

    :raises HaError: startup failed: ``history_unwritable``, ``manager_runs_already``, or an error of ``serve``.
    """
    _raise_open_file_limit()
    history = History(settings.state_directory)
    try:
        manager = Manager(
            settings,
            history,
            log,
            kept=FailoverConnections(),
            withdrawn=read_from_primary,
            proxies=Proxies(os.path.dirname(path)),
            advise=ask,
            promotions=read_promotions,
        )
        reloader = Reloader(path, settings, manager, log)

        def on_reload(_number: int, _frame: Any) -> None:
            reloader.request_reload()

        on_stop_signal(manager.stop)
        signal.signal(signal.SIGHUP, on_reload)
        served: Optional[HttpService] = None
        try:
            served = serve(manager, settings, log)
            reloader.start()
            members = sum(len(c.members) for c in settings.clusters)
            log(INFO, f"monitoring {len(settings.clusters)} clusters, {members} members")
            write_in_background()
            manager.run()
            log(INFO, "shutting down")
        finally:
            reloader.stop()
            if served is not None:
                served.close()
            manager.close()
    finally:
        history.close()


def start_http(api: Api, settings: Config, log_line: Log) -> HttpService:
    """Start the HTTP service as configured."""
    return http.serve(
        api,
        address=settings.listen_address,
        port=settings.listen_port,
        socket_path=settings.listen_socket,
        token=settings.token,
        tokens=settings.tokens,
        https=settings.https,
        state_directory=settings.state_directory,
        log=log_line,
    )


def _raise_open_file_limit() -> None:
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    limit = OPEN_FILES if hard == resource.RLIM_INFINITY else min(OPEN_FILES, hard)
    if soft != resource.RLIM_INFINITY and soft < limit:
        resource.setrlimit(resource.RLIMIT_NOFILE, (limit, hard))


def main(arguments: Optional[Sequence[str]] = None, serve: Serve = start_http) -> int:
    parser = argument_parser(
        "mysql-ha-manager", "Monitor MySQL clusters and fail over automatically.", config_path=config.PATH, check=True
    )
    options = parser.parse_args(arguments)
    try:
        settings = config.load(options.config, strict=options.check)
        if not options.check:
            run(options.config, settings, serve)
        elif settings.https:
            certificate.check_listener(settings.https)
    except HaError as error:
        log(ERROR, str(error))
        return exit_code(error)
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
