# SPDX-License-Identifier: BSD-2-Clause
"""Look up and renew a VIP, and wait for its route, through rtnetlink(7). ``ip`` is too costly for each heartbeat.

The functions raise ``OSError``.
"""

from __future__ import annotations

import select
import socket
import struct
import time

from .address import Vip
from .netlink_socket import ACK, DUMP, Netlink, pack_attributes, unpack_attributes

_IFADDRMSG, _RTMSG = struct.Struct("=BBBBI"), struct.Struct("=BBBBBBBBI")
_RTM_NEWADDR, _RTM_GETADDR, _RTM_GETROUTE = 20, 22, 26
_REPLACE, _CREATE = 0x100, 0x400
_IFA_ADDRESS, _IFA_LOCAL, _IFA_CACHEINFO = 1, 2, 6
_IFA_F_NODAD = 0x2
_RTA_DST, _RTN_LOCAL, _RTMGRP_IPV6_ROUTE = 1, 2, 0x400


def assign(vip: Vip, lifetime: int) -> None:
    """Add the VIP to its interface or renew its lifetime, as ``address.add_command`` does."""
    flags, preferred = (_IFA_F_NODAD, 0) if vip.address.version == 6 else (0, lifetime)
    body = _IFADDRMSG.pack(_family(vip), vip.prefix, flags, 0, socket.if_nametoindex(vip.interface))
    lifetimes = struct.pack("=IIII", preferred, lifetime, 0, 0)
    body += pack_attributes({_IFA_LOCAL: vip.address.packed, _IFA_CACHEINFO: lifetimes})
    _request(_RTM_NEWADDR, ACK | _CREATE | _REPLACE, body)


def is_assigned(vip: Vip) -> bool:
    """Return whether the interface has the VIP, with any prefix length."""
    index = socket.if_nametoindex(vip.interface)
    for body in _request(_RTM_GETADDR, DUMP, _IFADDRMSG.pack(_family(vip), 0, 0, 0, 0)):
        if _IFADDRMSG.unpack_from(body)[-1] == index:
            values = unpack_attributes(body[_IFADDRMSG.size :])
            if values.get(_IFA_LOCAL, values.get(_IFA_ADDRESS)) == vip.address.packed:
                return True
    return False


def wait_for_route(vip: Vip, within: float) -> None:
    """Wait until this host accepts packets for an assigned VIP, or until the time is up.

    Even with ``nodad``, Linux adds the local route of an IPv6 address in the background. IPv4 has no such delay.
    """
    if vip.address.version == 4:
        return
    until = time.monotonic() + within
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, socket.NETLINK_ROUTE) as changes:
        changes.bind((0, _RTMGRP_IPV6_ROUTE))
        while not _has_local_route(vip):
            left = until - time.monotonic()
            if left <= 0 or not select.select([changes], [], [], left)[0]:
                return
            changes.recv(1 << 16)


def _has_local_route(vip: Vip) -> bool:
    body = _RTMSG.pack(_family(vip), vip.address.max_prefixlen, 0, 0, 0, 0, 0, 0, 0)
    try:
        routes = _request(_RTM_GETROUTE, ACK, body + pack_attributes({_RTA_DST: vip.address.packed}))
    except OSError:  # no route, or one that rejects
        return False
    return any(_RTMSG.unpack_from(route)[7] == _RTN_LOCAL for route in routes)


def _family(vip: Vip) -> int:
    return socket.AF_INET6 if vip.address.version == 6 else socket.AF_INET


def _request(kind: int, flags: int, body: bytes) -> list[bytes]:
    with Netlink(socket.NETLINK_ROUTE) as kernel:
        return kernel.request(kind, flags, body)
