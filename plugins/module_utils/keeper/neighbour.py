# SPDX-License-Identifier: BSD-2-Clause
"""Probe for an address and announce it on the local link, with raw sockets that carry ``frames``.

Only ``ask`` and ``announce_for`` block, and they have a deadline.
"""

from __future__ import annotations

import ctypes
import select
import socket
import struct
import time
from pathlib import Path
from typing import Optional

from ..errors import HaError, os_error
from . import frames

_SO_ATTACH_FILTER = 26
_ARPHRD_ETHER = "1"
_NET = Path("/sys/class/net")


def own_macs(net: Path = _NET) -> frozenset[str]:
    """Return the MAC addresses of this host's interfaces. An answer from one of them is not a conflict."""
    found = set()
    for entry in net.iterdir():
        try:
            found.add((entry / "address").read_text().strip())
        except OSError:  # the interface has disappeared, or has no MAC address
            continue
    return frozenset(found)


def interface_mac(interface: str, net: Path = _NET) -> str:
    """Return the MAC address of an Ethernet-like interface.

    :raises HaError: ``no_such_interface``, ``interface_without_neighbours``.
    """
    try:
        kind = (net / interface / "type").read_text().strip()
        mac = (net / interface / "address").read_text().strip()
    except OSError as error:
        raise HaError(
            "no_such_interface",
            f"there is no interface {interface} on this host",
            evidence={"interface": interface},
            next_step="Specify an interface that `ip link` shows.",
        ) from error
    if kind != _ARPHRD_ETHER:
        raise HaError(
            "interface_without_neighbours",
            f"cannot probe for an address on {interface}: it is not an Ethernet-like interface",
            evidence={"interface": interface, "type": kind},
            next_step="Specify the interface that is attached to the applications' network.",
        )
    return mac


def open_packet_socket(interface: str, ethertype: int, program: frames.FilterProgram) -> socket.socket:
    """Open a non-blocking raw socket that receives only the frames that pass the filter.

    :raises HaError: see ``interface_mac``; ``raw_socket_refused`` without CAP_NET_RAW; ``link_failed``.
    """
    interface_mac(interface)
    steps = b"".join(struct.pack("HBBI", *step) for step in program)
    buffer = ctypes.create_string_buffer(steps, len(steps))
    # struct sock_fprog: a count and a pointer, aligned as the C compiler does.
    fprog = struct.pack("@HP", len(program), ctypes.addressof(buffer))
    try:
        # Protocol 0 receives nothing, so no frame arrives before the filter is attached.
        opened = socket.socket(socket.AF_PACKET, socket.SOCK_RAW | socket.SOCK_CLOEXEC, 0)
    except OSError as error:
        raise HaError(
            "raw_socket_refused",
            f"cannot open a raw socket on {interface}: {error.strerror}",
            evidence={"interface": interface},
            next_step="Run as root, or with CAP_NET_RAW.",
        ) from error
    try:
        opened.setblocking(False)
        opened.setsockopt(socket.SOL_SOCKET, _SO_ATTACH_FILTER, fprog)
        opened.bind((interface, ethertype))
    except OSError as error:
        opened.close()
        raise _link_failed(interface, error) from error
    return opened


class NeighbourSocket:
    """An ARP or neighbour discovery socket for one address on one interface.

    :raises HaError: see ``open_packet_socket``.
    """

    def __init__(self, interface: str, address: frames.Address) -> None:
        self.interface = interface
        self.address = address
        self._socket = open_packet_socket(interface, frames.ethertype(address), frames.claims_filter(address))
        self.probers: set[frames.Prober] = set()
        """The senders of the probes that the last call of ``claims`` has read."""

    @property
    def mac(self) -> str:
        """Return the interface's current MAC address. A bond changes its address when it fails over."""
        return interface_mac(self.interface)

    def fileno(self) -> int:
        return self._socket.fileno()

    def probe(self, prober: Optional[frames.Prober] = None) -> None:
        """Send one probe. Read the answers with ``claims``.

        :raises HaError: ``link_failed``.
        """
        self._send(frames.probe(self.address, frames.mac_bytes(self.mac), prober))

    def announce(self) -> None:
        """Announce once that this host has the address.

        :raises HaError: ``link_failed``.
        """
        for frame in frames.announcements(self.address, frames.mac_bytes(self.mac)):
            self._send(frame)

    def claims(self) -> tuple[str, ...]:
        """Return the distinct MAC addresses of other hosts that claimed the address since the last call, oldest first.

        :raises HaError: ``link_failed``.
        """
        found: list[str] = []
        self.probers = set()
        while True:
            try:
                frame = self._socket.recv(2048)
            except BlockingIOError:
                break
            except OSError as error:
                raise _link_failed(self.interface, error) from error
            claim = frames.claimed(frame)
            if claim and claim.address == self.address and claim.mac not in found:
                found.append(claim.mac)
            elif not claim and (prober := frames.prober_of(frame)):
                self.probers.add(prober)
        return tuple(mac for mac in found if mac not in own_macs()) if found else ()

    def ask(self, within: float, *, times: int = 3, stop_at_first: bool = False) -> tuple[str, ...]:
        """Probe and wait for answers.

        :param within: total seconds to wait.
        :returns: the MAC address of every other host that answered, or only of the first.
        """
        started = time.monotonic()
        due = [started + within * number / times for number in range(times)]
        found: list[str] = []
        while True:
            now = time.monotonic()
            if due and now >= due[0]:
                due.pop(0)
                self.probe()
            until = min([*due, started + within]) - now
            if select.select([self], [], [], max(until, 0.0))[0]:
                found += [mac for mac in self.claims() if mac not in found]
                if found and stop_at_first:
                    return tuple(found)
            elif time.monotonic() >= started + within and not due:
                return tuple(found)

    def announce_for(self, offsets: tuple[float, ...]) -> tuple[str, ...]:
        """Announce at each offset, in seconds from now. Return the other hosts that announced the address too."""
        started = time.monotonic()
        found: list[str] = []
        for offset in offsets:
            while True:
                left = started + offset - time.monotonic()
                if left <= 0 or not select.select([self], [], [], left)[0]:
                    break
                found += [mac for mac in self.claims() if mac not in found]
            self.announce()
        found += [mac for mac in self.claims() if mac not in found]
        return tuple(found)

    def _send(self, frame: bytes) -> None:
        try:
            self._socket.send(frame)
        except OSError as error:
            raise _link_failed(self.interface, error) from error

    def close(self) -> None:
        self._socket.close()

    def __enter__(self) -> NeighbourSocket:
        return self

    def __exit__(self, *_details: object) -> Optional[bool]:
        self.close()
        return None


def _link_failed(interface: str, error: OSError) -> HaError:
    next_step = "Check that the interface is up."
    return os_error("link_failed", interface, error, next_step, interface=interface, errno=error.errno)
