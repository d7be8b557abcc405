# SPDX-License-Identifier: BSD-2-Clause
"""List and reset this host's TCP connections, through sock_diag(7) and ctnetlink. The functions raise ``OSError``.

The time is proportional to the number of connections. ``conntrack -L`` would read the whole table, which also holds the
closed connections of two minutes, and ``ss --kill`` would compare every socket with every client.
"""

from __future__ import annotations

import contextlib
import errno
import socket
import struct
from typing import Iterable, NamedTuple

from .netlink_socket import ACK, DUMP, NESTED, Netlink, pack_attributes, unpack_attributes

_NETLINK_SOCK_DIAG, _NETLINK_NETFILTER = 4, 12
_SOCK_DIAG_BY_FAMILY, _SOCK_DESTROY, _CONNTRACK_GET = 20, 21, 0x101
_DIAG_REQUEST, _SOCKET_ID = struct.Struct("=BBxxI48s"), struct.Struct("!HH16s16s12x")
_ESTABLISHED, _SYN_RECV, _TIME_WAIT, _CLOSE, _LISTEN = 1, 3, 6, 7, 10
_CONNECTED = 0xFFF & ~sum(1 << state for state in (_SYN_RECV, _TIME_WAIT, _CLOSE, _LISTEN))
_TUPLE_ORIGINAL, _TUPLE_REPLY = 1, 2
_TUPLE_IP, _TUPLE_PROTOCOL, _TUPLE_ZONE = 1, 2, 3
_IPV4_MAPPED = bytes(10) + b"\xff\xff"


class Connection(NamedTuple):
    """A TCP socket. The addresses are packed, and have four bytes for an IPv4 client of an IPv6 socket too."""

    address: bytes
    port: int
    peer_address: bytes
    peer_port: int
    is_established: bool
    request: bytes
    """Identifies the socket for the kernel."""

    @property
    def family(self) -> int:
        return socket.AF_INET if len(self.address) == 4 else socket.AF_INET6

    @property
    def peer(self) -> tuple[str, int]:
        return socket.inet_ntop(self.family, self.peer_address), self.peer_port


def to_address(address: bytes) -> list[Connection]:
    """Return the connections to a local address, on any port."""
    return [each for each in _connections(0) if each.address == address]


def in_zone(port: int, zone: int) -> list[Connection]:
    """Return the connections to a local port whose original direction is in a conntrack zone."""
    with Netlink(_NETLINK_NETFILTER) as kernel:
        return [each for each in _connections(port) if _zone(kernel, each) == zone]


def reset(connections: Iterable[Connection]) -> None:
    """Close the sockets, and send a reset to their peers."""
    with Netlink(_NETLINK_SOCK_DIAG) as kernel:
        for each in connections:
            try:
                kernel.request(_SOCK_DESTROY, ACK, each.request)
            except OSError as error:
                if error.errno not in (errno.ENOENT, errno.ESTALE):  # it has ended meanwhile
                    raise


def check_kernel() -> None:
    """Raise an error unless the kernel answers both kinds of queries."""
    with Netlink(_NETLINK_NETFILTER) as kernel:
        _connections(1)
        _zone(kernel, Connection(bytes(4), 1, bytes(4), 1, False, b""))


def _connections(port: int) -> list[Connection]:
    """Return the connections to a local port, or to any port for 0."""
    found = []
    with Netlink(_NETLINK_SOCK_DIAG) as kernel:
        for family, size in ((socket.AF_INET, 4), (socket.AF_INET6, 16)):
            wanted = _DIAG_REQUEST.pack(family, socket.IPPROTO_TCP, _CONNECTED, _SOCKET_ID.pack(port, 0, b"", b""))
            for reply in kernel.request(_SOCK_DIAG_BY_FAMILY, DUMP, wanted):
                identity = reply[4 : 4 + _SOCKET_ID.size]
                own_port, peer_port, *addresses = _SOCKET_ID.unpack(identity)
                own, peer = (each[:size].removeprefix(_IPV4_MAPPED) for each in addresses)
                request = _DIAG_REQUEST.pack(family, socket.IPPROTO_TCP, 0, identity)
                found.append(Connection(own, own_port, peer, peer_port, reply[1] == _ESTABLISHED, request))
    return found


def _zone(kernel: Netlink, connection: Connection) -> int:
    """Return the zone of the conntrack entry that this socket's packets match as replies, or 0."""
    source = 1 if connection.family == socket.AF_INET else 3
    addresses = {source: connection.address, source + 1: connection.peer_address}
    ports = {2: connection.port.to_bytes(2, "big"), 3: connection.peer_port.to_bytes(2, "big")}
    reply = {
        NESTED | _TUPLE_IP: pack_attributes(addresses),
        NESTED | _TUPLE_PROTOCOL: pack_attributes({1: bytes([socket.IPPROTO_TCP]), **ports}),
    }
    body = bytes([connection.family, 0, 0, 0]) + pack_attributes({NESTED | _TUPLE_REPLY: pack_attributes(reply)})
    with contextlib.suppress(FileNotFoundError):
        entry = unpack_attributes(kernel.request(_CONNTRACK_GET, ACK, body)[0][4:])
        return int.from_bytes(unpack_attributes(entry[_TUPLE_ORIGINAL]).get(_TUPLE_ZONE, b""), "big")
    return 0
