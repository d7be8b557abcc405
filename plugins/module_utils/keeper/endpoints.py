# SPDX-License-Identifier: BSD-2-Clause
"""The VIPs and the write port of this host, as a drain uses them (``drain.primary.Endpoints``)."""

from __future__ import annotations

from typing import Mapping, Optional

from ..drain.activity import Peer
from . import connections, hold_rules, write_port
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
        with write_port.asking_the_kernel():
            found += [each for vip in self._vips for each in connections.to_address(vip.address.packed)]
        return {each.peer for each in found if each.is_established}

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
