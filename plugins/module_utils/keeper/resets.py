# SPDX-License-Identifier: BSD-2-Clause
"""Answer TCP segments for a VIP that has left this host with a reset, as a closed port does.

Clients with a stale neighbour cache keep sending here until they learn the VIP's new location. The kernel drops packets
for an address that it does not have, so each client would wait for its own timeout, and one that has just started to
connect would wait a whole second. A reset lets them retry immediately. The outcome of a commit in flight is unknown, as
after a server crash. While the VIP has no holder, new connections wait instead (``waiting_clients``).

``reset_for`` and ``segments_filter`` are pure (RFC 9293, section 3.10.7.1; classic BPF); ``ResetSocket`` does the I/O.
"""

from __future__ import annotations

import ipaddress
import socket
import struct
from typing import Optional

from .frames import Address, FilterProgram, all_equal, checksum
from .neighbour import open_packet_socket

_TCP = 6
_FIN, _SYN, _RST, _ACK = 0x01, 0x02, 0x04, 0x10
_LOAD_WORD, _LOAD_BYTE = 0x20, 0x30
_ETHERTYPE_IPV4, _ETHERTYPE_IPV6 = 0x0800, 0x86DD
_WITHOUT_ECN = 0x3F
"""The TCP flags except ECE and CWR, which a SYN has if it offers ECN (RFC 3168, section 6.1.1)."""
_MAX_FRAMES = 256
"""Maximum number of frames answered in one call. The rest wait until the keeper has checked its lease."""


def _tcp_offset(address: Address) -> int:
    """Return where the TCP header starts in a frame without IP options."""
    return 34 if address.version == 4 else 54


def segments_filter(address: Address, *, only_syn: bool = False) -> FilterProgram:
    """Return a BPF program that accepts only TCP segments for this address."""
    syn = [(_LOAD_BYTE, _tcp_offset(address) + 13, _SYN, _WITHOUT_ECN)] if only_syn else []
    if isinstance(address, ipaddress.IPv4Address):
        return all_equal([(_LOAD_BYTE, 23, _TCP), (_LOAD_WORD, 30, int(address)), *syn])
    words = struct.unpack("!4I", address.packed)
    return all_equal(
        [(_LOAD_BYTE, 20, _TCP), *((_LOAD_WORD, 38 + 4 * place, word) for place, word in enumerate(words)), *syn]
    )


def with_checksum(frame: bytes, address: Address) -> bytes:
    """Return a SYN with its TCP checksum, which a sender on the same hypervisor leaves to the network card."""
    start = _tcp_offset(address)
    header = frame[start : start + 16] + bytes(2) + frame[start + 18 : start + (frame[start + 12] >> 4) * 4]
    pseudo = frame[start - 2 * len(address.packed) : start] + struct.pack("!II", len(header), _TCP)
    return frame[: start + 16] + struct.pack("!H", checksum(pseudo + header)) + frame[start + 18 :]


def ethertype(address: Address) -> int:
    return _ETHERTYPE_IPV4 if isinstance(address, ipaddress.IPv4Address) else _ETHERTYPE_IPV6


def reset_for(frame: bytes, address: Address, *, spare_syn: bool = False) -> Optional[bytes]:
    """Return the reset for this frame; ``None`` unless it is a TCP segment to the address and not itself a reset.

    The segment's data may be truncated, because the network card may have merged several segments into a large one.
    """
    network = frame[14:]
    if isinstance(address, ipaddress.IPv4Address):
        if len(network) < 20 or network[0] >> 4 != 4 or network[9] != _TCP or network[16:20] != address.packed:
            return None
        header = (network[0] & 0x0F) * 4
        fragment = int.from_bytes(network[6:8], "big")
        length = int.from_bytes(network[2:4], "big") - header
        if header < 20 or fragment & 0x3FFF:
            return None
        source = network[12:16]
    else:
        if len(network) < 40 or network[0] >> 4 != 6 or network[6] != _TCP or network[24:40] != address.packed:
            return None
        header, length = 40, int.from_bytes(network[4:6], "big")
        source = network[8:24]
    segment = network[header:]
    if min(len(segment), length) < 20 or segment[13] & (_RST | _SYN if spare_syn else _RST):
        return None
    reply = _reset(segment, length)
    pseudo = source + address.packed + struct.pack("!II", len(reply), _TCP)
    reply = reply[:16] + struct.pack("!H", checksum(pseudo + reply)) + reply[18:]
    ethernet = frame[6:12] + frame[0:6] + frame[12:14]
    if isinstance(address, ipaddress.IPv6Address):
        return ethernet + struct.pack("!IHBB", 0x60000000, len(reply), _TCP, 64) + address.packed + source + reply
    head = struct.pack("!BBHHHBBH", 0x45, 0, 20 + len(reply), 0, 0x4000, 64, _TCP, 0) + address.packed + source
    return ethernet + head[:10] + struct.pack("!H", checksum(head)) + head[12:] + reply


def _reset(segment: bytes, whole: int) -> bytes:
    """Return the TCP header of the reset, with a zero checksum. ``whole``: the segment's length, header and data."""
    source, target, sequence, acknowledged = struct.unpack("!HHII", segment[:12])
    flags = segment[13]
    if flags & _ACK:
        return struct.pack("!HHIIBBHHH", target, source, acknowledged, 0, 5 << 4, _RST, 0, 0, 0)
    length = max(whole - (segment[12] >> 4) * 4, 0) + bool(flags & _SYN) + bool(flags & _FIN)
    after = (sequence + length) & 0xFFFFFFFF
    return struct.pack("!HHIIBBHHH", target, source, 0, after, 5 << 4, _RST | _ACK, 0, 0, 0)


def is_local(address: Address) -> bool:
    """Return whether this host has the address, however it was added. Always true if non-local binds are allowed."""
    family = socket.AF_INET if isinstance(address, ipaddress.IPv4Address) else socket.AF_INET6
    with socket.socket(family, socket.SOCK_DGRAM | socket.SOCK_CLOEXEC) as trial:
        try:
            trial.bind((str(address), 0))
        except OSError:
            return False
    return True


class ResetSocket:
    """Resets connections to one address on one interface while open. Close it before the address is added here.

    :raises HaError: see ``neighbour.NeighbourSocket``.
    """

    def __init__(self, interface: str, address: Address) -> None:
        self.address = address
        self._socket = open_packet_socket(interface, ethertype(address), segments_filter(address))

    def fileno(self) -> int:
        return self._socket.fileno()

    def answer(self, *, spare_syn: bool = False) -> bool:
        """Reset the pending segments. Return False if this host has the address after all; resets must then stop."""
        for _frame in range(_MAX_FRAMES):
            try:
                frame, (_interface, _protocol, kind, *_rest) = self._socket.recvfrom(2048)
                reply = reset_for(frame, self.address, spare_syn=spare_syn) if kind == socket.PACKET_HOST else None
                if reply is None:
                    continue
                if is_local(self.address):
                    return False
                self._socket.send(reply)
            except BlockingIOError:
                return True
            except OSError:
                # The interface is down or its queue is full. The client retransmits, and is answered then.
                return True
        return True

    def close(self) -> None:
        self._socket.close()
