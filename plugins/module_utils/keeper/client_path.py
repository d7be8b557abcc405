# SPDX-License-Identifier: BSD-2-Clause
"""Test from this host whether a client can reach mysqld at an address."""

from __future__ import annotations

import contextlib
import math
import socket
import struct
from typing import Callable

from ..errors import HaError
from ..server.session import Login, Session

TIMEOUT = 1.0
_COM_QUIT = b"\x01\x00\x00\x00\x01"
"""Keeps the tests out of the counter ``Aborted_clients``."""


class ConnectTest:
    """Logs in every ``login_every`` seconds and after a failure. In between, a TCP handshake tests the path alone."""

    def __init__(
        self,
        own_host: str,
        login: Callable[[], Login],
        clock: Callable[[], float],
        address: tuple[str, int],
        login_every: float,
    ) -> None:
        self._own_host, self._login, self._clock = own_host, login, clock
        self._address, self._login_every = address, login_every
        self._login_due = -math.inf

    def __call__(self) -> str:
        """Return why mysqld does not answer, or "". Any answer passes, a refused login too."""
        error = ""
        # A failed lookup says nothing about the clients, which may not need that name.
        with contextlib.suppress(socket.gaierror):
            for family, kind, _protocol, _name, address in socket.getaddrinfo(*self._address, type=socket.SOCK_STREAM):
                try:
                    with socket.socket(family, kind) as connection:
                        self._test(connection, address)
                    return ""
                except OSError as failure:
                    error, self._login_due = str(failure.strerror or failure), -math.inf
        return error

    def _test(self, connection: socket.socket, address: tuple[object, ...]) -> None:
        connection.settimeout(TIMEOUT)
        # The account may not be valid from a VIP, which would be the default source.
        with contextlib.suppress(OSError):
            connection.bind((self._own_host, 0))
        if self._clock() < self._login_due:
            # The last ACK is held back, and a reset sent instead, so mysqld sees and counts nothing.
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_QUICKACK, 0)
            connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            connection.connect(address)
            return
        self._login_due = self._clock() + self._login_every
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        connection.connect(address)
        if not connection.recv(1, socket.MSG_PEEK):
            raise ConnectionResetError("the connection was closed")
        # Without a login, mysqld would count a connection error, and block this host in the end.
        with contextlib.suppress(HaError, OSError):
            name, port = self._address
            session = Session.connect(name, self._own_host, port, self._login(), within=TIMEOUT, sock=connection)
            with session.take_socket() as logged_in:
                logged_in.sendall(_COM_QUIT)
