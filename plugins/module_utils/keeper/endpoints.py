# SPDX-License-Identifier: BSD-2-Clause
"""The VIPs and the write port of this host, as a drain uses them (``drain.primary.Endpoints``)."""

from __future__ import annotations

from typing import Mapping, Optional

from ..drain.activity import Peer, plain_address
from . import hold_rules, write_port
from .address import Vip
from .port_rules import WritePort
from .waiting_clients import WaitingClients


class Endpoints:
    """Lists the clients of the VIPs and the write port, and holds new connections. Any method may raise ``HaError``."""

    def __init__(self, vips: Mapping[Vip, WaitingClients], port: Optional[WritePort]) -> None:
        self._vips, self._port = vips, port
        self._holding = False

    def peers(self) -> set[Peer]:
        """Return the address and port of each connected client."""
        found = write_port.Nftables(self._port).clients() if self._port else []
        for vip in self._vips:
            listing = write_port.run(["ss", "-Htn", "state", "established", "src", vip.socket_filter])
            found += [line.split()[3] for line in listing.splitlines()]
        return {(plain_address(host), int(port)) for host, port in (each.rsplit(":", 1) for each in found)}

    def hold(self, seconds: float) -> None:
        """Let no new client connect for at most ``seconds``."""
        for clients in self._vips.values():
            clients.begin()
        self._holding = bool(self._vips or self._port)
        if self._holding:
            hold_rules.hold_new_connections(list(self._vips), self._port, seconds)

    def admit(self) -> None:
        if self._holding:
            self._holding = False
            hold_rules.admit_new_connections()
