"""Check whether a MySQL server responds at an endpoint, without logging in."""

from __future__ import annotations

import socket

from harness.access import Endpoint


def mysql_responds(endpoint: Endpoint, within: float = 2.0) -> bool:
    """Return whether the server's handshake arrives. A load balancer without a backend accepts and then closes."""
    try:
        with socket.create_connection(endpoint, timeout=within) as connection:
            return bool(connection.recv(1))
    except OSError:
        return False
