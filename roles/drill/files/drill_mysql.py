# SPDX-License-Identifier: GPL-3.0-or-later
"""MySQL connections and error reporting for the drill programs.

PyMySQL opens the session, but the socket is created here in order to set two options. TCP_USER_TIMEOUT lets the kernel
drop a connection to a host that has vanished. TCP keepalive probes the peer every second, which is how a waiting client
learns that the VIP has moved: the new holder answers the probe with a reset.
"""

from __future__ import annotations

import contextlib
import socket
import ssl
import struct
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, Callable

import pymysql
from drill_common import positive, required
from pymysql.connections import Connection

Endpoint = tuple[str, int]

CONNECTION_KEYS = (
    "user",
    "password",
    "tls",
    "tls_ca",
    "tls_verify_identity",
    "connect_timeout",
    "handshake_timeout",
    "read_timeout",
)
"""Configuration keys that `access_from` reads. Times in seconds."""


@dataclass(frozen=True)
class Access:
    """Everything needed to open a session except the address. Times in seconds."""

    user: str
    password: str
    tls: ssl.SSLContext | None
    connect_timeout: float
    handshake_timeout: float
    read_timeout: float

    def __repr__(self) -> str:
        return f"Access(user={self.user!r})"  # the generated repr would print the password


def access_from(config: dict[str, Any], read_timeout: float = 5.0) -> Access:
    """Return the connection settings of a configuration. Raises ConfigError, or OSError if the CA is unreadable."""
    required(config, "user", "password")
    return Access(
        user=str(config["user"]),
        password=str(config["password"]),
        tls=_tls_context(config),
        connect_timeout=positive(config, "connect_timeout", 0.3),
        handshake_timeout=positive(config, "handshake_timeout", 1.0),
        read_timeout=positive(config, "read_timeout", read_timeout),
    )


def _tls_context(config: dict[str, Any]) -> ssl.SSLContext | None:
    """Return the TLS context, or None without TLS.

    With a CA, the chain is verified, and the host name too if requested. Without a CA, the connection is only
    encrypted.
    """
    authority = config.get("tls_ca")
    if not authority and not config.get("tls"):
        return None
    context = ssl.create_default_context(cafile=authority or None)
    # Python 3.13 requires extensions that mysqld's auto-generated certificates lack. The chain is still verified.
    context.verify_flags &= ~getattr(ssl, "VERIFY_X509_STRICT", 0)
    # A VIP is rarely a name in the server's certificate, so the host name is checked only on request.
    context.check_hostname = bool(authority and config.get("tls_verify_identity"))
    context.verify_mode = ssl.CERT_REQUIRED if authority else ssl.CERT_NONE
    return context


SESSION = (
    "SET SESSION autocommit = {}, completion_type = NO_CHAIN, transaction_read_only = 0,"
    " transaction_isolation = 'REPEATABLE-READ', sql_mode = 'STRICT_TRANS_TABLES', time_zone = '+00:00',"
    " sql_select_limit = 18446744073709551615, sql_big_selects = 1, sql_safe_updates = 0, max_execution_time = 0"
)
"""The session settings that the drill's statements rely on, regardless of the server's global values."""


def open_session(address: str, port: int, access: Access, autocommit: bool = False) -> Connection[Any]:
    """Connect and authenticate. On failure, close the socket and raise pymysql.err.Error or OSError."""
    session = pymysql.connect(
        host=address,
        port=port,
        user=access.user,
        password=access.password,
        charset="utf8mb4",
        ssl=access.tls,
        # PyMySQL trusts the server greeting, which reports autocommit ON whatever the session will inherit.
        autocommit=None,
        init_command=SESSION.format(int(autocommit)),
        read_timeout=access.handshake_timeout,
        write_timeout=access.read_timeout,
        defer_connect=True,
    )
    session.connect(_socket(address, port, access))
    # The short timeout applies to a server that accepts the connection and then does not respond (hung, or the VIP has
    # moved). The long one applies to a commit that waits for its acknowledgement. PyMySQL has one setting for both.
    session._read_timeout = access.read_timeout  # type: ignore[attr-defined]
    return session


class HostList:
    """Connects to the first endpoint that accepts, like a driver with a host list. Shared by all threads.

    It does not check the server's role. An endpoint that leads to a replica results in failed transactions.
    """

    def __init__(self, endpoints: Sequence[Endpoint], opener: Callable[[str, int, Access], Any] = open_session) -> None:
        self._endpoints = tuple(endpoints)
        self._opener = opener
        self._last_good = 0

    def connect(self, access: Access) -> Any:
        """Try each endpoint once, beginning with the last one that worked. Raises the last error if none accepts."""
        first, count = self._last_good, len(self._endpoints)
        *earlier, last = ((first + step) % count for step in range(count))
        for index in earlier:
            with contextlib.suppress(pymysql.err.Error, OSError):
                return self._connect_to(index, access)
        return self._connect_to(last, access)

    def _connect_to(self, index: int, access: Access) -> Any:
        session = self._opener(*self._endpoints[index], access)
        self._last_good = index
        return session


def _socket(address: str, port: int, access: Access) -> socket.socket:
    """Open a TCP connection that is dropped after the read timeout, however the peer disappears. Raises OSError."""
    connection = socket.create_connection((address, port), access.connect_timeout)
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option, value in (
        ("TCP_KEEPIDLE", 1),
        ("TCP_KEEPINTVL", 1),
        ("TCP_KEEPCNT", 3),
        ("TCP_USER_TIMEOUT", int(access.read_timeout * 1000)),
    ):
        if hasattr(socket, option):
            connection.setsockopt(socket.IPPROTO_TCP, getattr(socket, option), value)
    return connection


_LAST_DATA_RECEIVED = struct.Struct("52xI")
"""tcpi_last_data_recv of Linux's struct tcp_info: milliseconds ago, counted in the kernel's ticks."""
_LONGEST_TICK = 0.01


def unread_for(session: Any) -> float:
    """Return a lower bound, in seconds, on how long ago the last response arrived on this host.

    The kernel measures it, so a busy process does not distort it. Return 0 if the kernel does not report it.
    """
    try:
        info = session._sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _LAST_DATA_RECEIVED.size)
        return max(0.0, float(_LAST_DATA_RECEIVED.unpack(info)[0]) / 1000 - _LONGEST_TICK)
    except (AttributeError, OSError, struct.error):
        return 0.0


def discard(session: Connection[Any] | None) -> None:
    """Close a session that will not be reused, whatever its state."""
    if session is None or not session.open:
        return
    # The session is already broken, so an error while closing it adds no information.
    with contextlib.suppress(pymysql.err.Error, OSError):
        session.close()


def error_number(error: BaseException) -> int | None:
    """Return the server's or PyMySQL's error number, or None for errors without one (sockets, TLS)."""
    if isinstance(error, pymysql.err.Error) and error.args and isinstance(error.args[0], int):
        return error.args[0] or None
    return None


def error_document(error: BaseException, access: Access) -> dict[str, Any]:
    """Return {"number": int or null, "text": str}, with the password masked and at most 200 characters of text."""
    parts = error.args[1:] if error_number(error) else error.args
    text = " ".join(str(part) for part in parts) or type(error).__name__
    if access.password:
        text = text.replace(access.password, "********")
    return {"number": error_number(error), "text": f"{type(error).__name__}: {text}"[:200]}
