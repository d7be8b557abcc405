# SPDX-License-Identifier: BSD-2-Clause
"""Let clients wait that connect to a layer-2 VIP while it moves.

An unanswered SYN is retransmitted only after a second. So the old holder keeps those that it gets, and forwards them as
soon as another host announces the VIP. That host answers the clients directly.
"""

from __future__ import annotations

import collections
import contextlib
import math
import select
import socket
import threading
import time

from ..errors import HaError
from . import frames, resets
from .address import Vip
from .neighbour import NeighbourSocket, open_packet_socket

WAIT_SECONDS = 15.0
_AFTER_ANNOUNCEMENT = 0.2
"""Seconds for which SYNs are still forwarded. A client that sends one later has missed the announcement."""
_MAX_AGE = 4.0
_MAX_FRAMES = 4096


class WaitingClients:
    """The clients of one VIP. Any thread may use it."""

    def __init__(self, vip: Vip) -> None:
        self._vip = vip
        self._lock = threading.Lock()
        self._until = -math.inf
        self._collecting = False

    @property
    def may_wait(self) -> bool:
        return time.monotonic() < self._until

    def begin(self) -> None:
        """Collect SYNs from now on. If the link has failed, the clients' retransmissions find the new holder."""
        interface, address = self._vip.interface, self._vip.address
        with self._lock, contextlib.suppress(HaError), contextlib.ExitStack() as sockets:
            self._until = time.monotonic() + WAIT_SECONDS
            if self._collecting or self._vip.routed:
                return
            syn_filter = resets.segments_filter(address, only_syn=True)
            syns = sockets.enter_context(open_packet_socket(interface, resets.ethertype(address), syn_filter))
            link = sockets.enter_context(NeighbourSocket(interface, address))
            threading.Thread(target=self._run, args=(syns, link), name="waiting-clients", daemon=True).start()
            sockets.pop_all()
            self._collecting = True

    def _run(self, syns: socket.socket, link: NeighbourSocket) -> None:
        with syns, link:
            try:
                self._forward(syns, link, self._collect(syns, link))
            except (HaError, OSError):
                self._collecting = False

    def _collect(self, syns: socket.socket, link: NeighbourSocket) -> tuple[str, list[bytes]]:
        """Return the MAC address of the new holder, or "" if there is none in time, and the recent SYNs."""
        kept: collections.deque[tuple[float, bytes]] = collections.deque(maxlen=_MAX_FRAMES)
        while True:
            left = max(self._until - time.monotonic(), 0.0)
            if syns.fileno() in select.select([syns.fileno(), link.fileno()], [], [], left)[0]:
                kept.append((time.monotonic(), syns.recv(2048)))
            holders, now = link.claims(), time.monotonic()
            with self._lock:
                if holders or not self.may_wait:
                    self._collecting, self._until = False, min(self._until, now + _AFTER_ANNOUNCEMENT)
                    return "".join(holders[-1:]), [frame for at, frame in kept if now - at <= _MAX_AGE]

    def _forward(self, syns: socket.socket, link: NeighbourSocket, collected: tuple[str, list[bytes]]) -> None:
        (holder, pending), until = collected, time.monotonic() + _AFTER_ANNOUNCEMENT
        while holder:
            header = frames.mac_bytes(holder) + frames.mac_bytes(link.mac)
            for frame in pending:
                syns.send(header + resets.with_checksum(frame, self._vip.address)[len(header) :])
            left = until - time.monotonic()
            if left <= 0 or not select.select([syns], [], [], left)[0]:
                return
            pending = [syns.recv(2048)]
