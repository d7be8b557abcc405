# SPDX-License-Identifier: BSD-2-Clause
"""Open and close the write port on this host, and reset its connections."""

from __future__ import annotations

import contextlib
import errno
import socket
from typing import Iterator, Optional, Sequence

from ..errors import HaError
from ..programs import commands
from . import connections, port_rules
from .port_rules import WritePort

PACKAGES = {"nft": "nftables", "ss": "iproute2 (iproute)"}

NOT_INSTALLED = "it is not installed"
_TIMEOUT = 2.0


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

    def clients(self) -> list[connections.Connection]:
        """Return mysqld's connections that came through the port."""
        with asking_the_kernel():
            return connections.in_zone(self.port.mysql_port, self.port.number)

    def reset_connections(self) -> None:
        """Reset the connections through the port, so that idle clients notice and mysqld frees their locks."""
        with asking_the_kernel():
            connections.reset(self.clients())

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


@contextlib.contextmanager
def asking_the_kernel() -> Iterator[None]:
    """Turn the errors of ``connections`` into ``write_port_unavailable``."""
    try:
        yield
    except OSError as error:
        raise HaError(
            "write_port_unavailable",
            f"cannot list or reset TCP connections: {error.strerror or error}",
            next_step="Check that the kernel has tcp_diag with CONFIG_INET_DIAG_DESTROY, and nf_conntrack_netlink, and"
            " that this runs with CAP_NET_ADMIN.",
        ) from error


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
