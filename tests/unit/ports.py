# SPDX-License-Identifier: GPL-3.0-or-later
"""Loopback ports that stay reserved while nothing listens on them.

The kernel hands a released port to the next process that asks for a free one. A test that expects "connection refused"
would then reach the server of a test that runs in parallel.
"""

from __future__ import annotations

import socket


def reserve_port() -> socket.socket:
    """Bind a free port without listening. A server that sets SO_REUSEADDR can still listen on it."""
    reservation = socket.socket()
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reservation.bind(("127.0.0.1", 0))
    return reservation
