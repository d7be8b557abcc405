# SPDX-License-Identifier: BSD-2-Clause
"""What the ``main`` functions of the services share: arguments, exit codes, stop signals and sd_notify."""

from __future__ import annotations

import argparse
import signal
import socket
from typing import Callable, Mapping, Optional

from .errors import HaError

EXIT_TEMPFAIL = 75
"""EX_TEMPFAIL of sysexits.h: the job could not run, and a retry may help."""
EXIT_CONFIG = 78
"""EX_CONFIG of sysexits.h: systemd does not restart the unit, because it would fail again."""

CHECK_HELP = "only check the configuration"
STOP_SIGNALS = (signal.SIGTERM, signal.SIGINT)


def argument_parser(
    prog: Optional[str], description: str, *, config_path: Optional[str] = None, check: bool = False
) -> argparse.ArgumentParser:
    """Return a parser with ``--config``, to which a service adds its own arguments.

    :param prog: the program's name in the usage text; None for the name of its file.
    :param config_path: the default of ``--config``; without one the argument is required.
    :param check: whether to add ``--check``.
    """
    parser = argparse.ArgumentParser(prog=prog, description=description)
    default = "" if config_path is None else f" (default {config_path})"
    parser.add_argument(
        "--config", default=config_path, required=config_path is None, help=f"the configuration file{default}"
    )
    if check:
        parser.add_argument("--check", action="store_true", help=CHECK_HELP)
    return parser


def exit_code(error: HaError, *permanent: str, otherwise: int = 1) -> int:
    """Return ``EXIT_CONFIG`` if the error's code starts with ``config_`` or a prefix in ``permanent``."""
    return EXIT_CONFIG if error.code.startswith(("config_", *permanent)) else otherwise


def on_stop_signal(stop: Callable[[], object]) -> None:
    """Call ``stop`` on SIGTERM and SIGINT. It runs in a signal handler, so it must neither block nor log."""
    for number in STOP_SIGNALS:
        signal.signal(number, lambda _number, _frame: stop())


class Systemd:
    """A minimal ``sd_notify``: sends one datagram to NOTIFY_SOCKET, or nothing if that is not set."""

    def __init__(self, environ: Mapping[str, str]) -> None:
        self._path = environ.get("NOTIFY_SOCKET", "")
        try:
            self._watchdog = int(environ.get("WATCHDOG_USEC", "0")) / 1e6
        except ValueError:
            self._watchdog = 0.0

    @property
    def watchdog_every(self) -> float:
        """Return the seconds between watchdog notifications; 0.0 if the watchdog is disabled."""
        return self._watchdog / 3

    def notify(self, state: str) -> None:
        if not self._path:
            return
        address = "\0" + self._path[1:] if self._path.startswith("@") else self._path
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_CLOEXEC) as channel:
            channel.setblocking(state == "READY=1")  # sent only once, and the start times out without it
            try:
                channel.sendto(state.encode(), address)
            except OSError:
                # systemd is restarting or busy. The next notification follows soon, and managing the VIP matters more.
                return
