# SPDX-License-Identifier: BSD-2-Clause
"""Open and close the write port on this host, with ``nft``, ``conntrack`` and ``ss``."""

from __future__ import annotations

import contextlib
import errno
import re
import socket
from typing import Optional, Sequence

from ..errors import HaError
from ..programs import commands
from . import port_rules
from .port_rules import WritePort

PACKAGES = {"nft": "nftables", "conntrack": "conntrack (conntrack-tools)", "ss": "iproute2 (iproute)"}

NOT_INSTALLED = "it is not installed"
_TIMEOUT = 2.0
_CLIENTS_PER_CALL = 500
"""The kernel limits the size of a socket filter."""

_REPLY_TUPLE = re.compile(r" src=\S+ dst=\S+ sport=\d+ dport=\d+ .*?src=\S+ dst=(\S+) sport=\d+ dport=(\d+)")
_ENDED = (" TIME_WAIT ", " CLOSE ")


class Nftables:
    """The write port in the kernel. Every method raises ``HaError``."""

    def __init__(self, port: WritePort, suspension: float = 0.0) -> None:
        """Store the settings of the write port, without opening it.

        :param suspension: seconds for which the kernel suspends the connections if a renewal is missed.
        """
        self.port = port
        self._suspension = suspension
        self._renewals = 0
        self._reservation: Optional[socket.socket] = None

    def open(self, seconds: float) -> None:
        """Open the port, or keep it open, for ``seconds`` from now."""
        self.reserve()
        run(["nft", "-f", "-"], port_rules.open_script(self.port, self._renewals + 1, seconds, self._suspension))
        self._renewals += 1

    def close(self) -> None:
        """Close the port. From here on no packet passes in either direction."""
        run(["nft", "-f", "-"], port_rules.close_script(self.port))

    def suspend(self, seconds: float) -> None:
        """Close the port, but answer no established connection with a reset for ``seconds``."""
        run(["nft", "-f", "-"], port_rules.close_script(self.port, seconds))

    def clients(self) -> list[str]:
        """Return ``[address]:port`` of each connection through the port."""
        clients = []
        for family in ("ipv4", "ipv6"):
            command = ["conntrack", "-L", "-f", family, "-p", "tcp", "--orig-zone", str(self.port.number)]
            clients += parse_clients(run(command))
        return clients

    def reset_connections(self) -> None:
        """Reset the connections through the port, so that idle clients notice and mysqld frees their locks."""
        clients = self.clients()
        for start in range(0, len(clients), _CLIENTS_PER_CALL):
            peers = " or ".join(f"dst {client}" for client in clients[start : start + _CLIENTS_PER_CALL])
            run(["ss", "--kill", "-Htn", "--filter", "-"], f"sport = :{self.port.mysql_port} and ( {peers} )\n")

    def reserve(self) -> None:
        """Bind the port without listening: connections are refused, and no other program can take the port."""
        if self._reservation is not None:
            return
        try:
            self._reservation = _bind(self.port.number)
        except OSError as error:
            raise port_in_use("mysql_ha_write_port", self.port.number, error.strerror or str(error)) from error


def _bind(number: int) -> socket.socket:
    try:
        bound = socket.socket(socket.AF_INET6)
        bound.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 0)
    except OSError as error:
        if error.errno != errno.EAFNOSUPPORT:
            raise
        bound = socket.socket(socket.AF_INET)
    with contextlib.ExitStack() as cleanup:
        cleanup.callback(bound.close)
        bound.bind(("", number))
        cleanup.pop_all()
    return bound


def port_in_use(variable: str, number: int, cause: str) -> HaError:
    return HaError(
        "port_in_use",
        f"cannot use port {number} ({variable}): {cause}",
        evidence={"port": number},
        next_step=f"Stop the program that `ss -ltnp sport = :{number}` shows, or set {variable} to a free port.",
    )


def parse_clients(listing: str) -> list[str]:
    """Return ``[address]:port`` of each live connection in the output of ``conntrack -L``, as mysqld sees it. Pure."""
    live = (line for line in listing.splitlines() if not any(state in line for state in _ENDED))
    return [f"[{match[1]}]:{match[2]}" for match in map(_REPLY_TUPLE.search, live) if match]


def remove_rules() -> None:
    """Remove the table. Where nftables does not work, there is none."""
    with contextlib.suppress(HaError):
        run(["nft", "-f", "-"], port_rules.remove_script())


def run(command: Sequence[str], stdin: str = "", *, timeout: float = _TIMEOUT) -> str:
    """Run one of the programs in ``PACKAGES``, and return its output.

    :raises HaError: ``write_port_unavailable``.
    """
    next_step = "Check that the kernel has nf_tables and nf_conntrack, and that this runs with CAP_NET_ADMIN."
    done = commands.run(command, stdin=stdin, timeout=timeout)
    if not done.rc:
        return done.stdout
    cause = (done.stderr.strip().splitlines() or [f"exit code {done.rc}"])[0]
    if isinstance(done.error, FileNotFoundError):
        cause, next_step = NOT_INSTALLED, f"Install the package {PACKAGES[command[0]]}."
    raise HaError(
        "write_port_unavailable",
        f"`{command[0]}` failed: {cause}",
        evidence={"command": " ".join(command)},
        next_step=f"{next_step} To run without a write port, set mysql_ha_write_port: 0.",
    )
