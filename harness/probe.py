"""Whether a MySQL server answers at an endpoint, without a login."""

from __future__ import annotations

import socket

from harness.access import Endpoint


def greets(endpoint: Endpoint, within: float = 2.0) -> bool:
    """True when the server's first packet arrives. A balancer without a backend accepts, and then closes."""
    try:
        with socket.create_connection(endpoint, timeout=within) as connection:
            return bool(connection.recv(1))
    except OSError:
        return False
