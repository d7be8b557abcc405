"""Clients on the primary's Unix socket that send their last statement without reading the response.

Each connection produces one commit that waits for a semi-sync acknowledgement.
"""

from __future__ import annotations

import contextlib
import resource
import select
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

import pymysql
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import LOCAL_USER
from pymysql.constants import COMMAND, ER

from drills.errors import DrillError

Statements = Sequence[str]
"""The statements of one client. All but the last complete before the network partition."""

ACCESS_DENIED = ((ER.ACCESS_DENIED_ERROR,), (1698,))
_OK, _ERROR = 0x00, 0xFF
_HEAD = 4


class Clients:
    """Open connections. ``send`` sends the statements that will wait; ``answers`` collects the responses."""

    def __init__(self, socket: str, work: Sequence[Statements]) -> None:
        self._last = [statements[-1] for statements in work]
        self._connections: list[Any] = []
        for statements in work:
            connection = _connect(socket)
            self._connections.append(connection)
            with connection.cursor() as cursor:
                for statement in statements[:-1]:
                    cursor.execute(statement)

    def send(self) -> None:
        for connection, statement in zip(self._connections, self._last, strict=True):
            connection._execute_command(COMMAND.COM_QUERY, statement)

    def answers(self, within: float) -> tuple[int, list[str]]:
        """Return how many clients received OK, and the errors that others received.

        :param within: seconds to wait for the responses. A client that is still waiting is not an error.
        """
        succeeded, errors = 0, []
        left = {connection._sock.fileno(): connection for connection in self._connections if connection._sock}
        watch = select.poll()
        for number in left:
            watch.register(number, select.POLLIN)
        ends = time.monotonic() + within
        while left and time.monotonic() < ends:
            for number, _event in watch.poll(200):
                watch.unregister(number)
                packet = left.pop(number)._sock.recv(4096)
                if len(packet) > _HEAD and packet[_HEAD] == _OK:
                    succeeded += 1
                elif len(packet) > _HEAD and packet[_HEAD] == _ERROR:
                    errors.append(packet[_HEAD + 9 :].decode(errors="replace"))
        return succeeded, errors

    def close(self) -> None:
        for connection in self._connections:
            with contextlib.suppress(pymysql.err.Error, OSError):
                connection._force_close()


@contextmanager
def connected(socket: str, work: Sequence[Statements]) -> Iterator[Clients]:
    """Connect one client per statement list.

    :raises DrillError: this machine or the server does not allow that many connections.
    """
    _soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard != resource.RLIM_INFINITY and hard < len(work) + 500:
        raise DrillError(f"{len(work)} clients need as many open files, but the limit is {hard}. Set a lower COMMITS=.")
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
    clients = Clients(socket, work)
    try:
        yield clients
    finally:
        clients.close()


@contextmanager
def cursor(socket: str) -> Iterator[Any]:
    """Yield a dictionary cursor for root on that server."""
    connection = _connect(socket)
    try:
        with connection.cursor(pymysql.cursors.DictCursor) as found:
            yield found
    finally:
        with contextlib.suppress(pymysql.err.Error):
            connection.close()


SESSION = (
    "SET SESSION autocommit = 1, completion_type = NO_CHAIN, transaction_isolation = 'REPEATABLE-READ',"
    " sql_mode = 'ONLY_FULL_GROUP_BY,STRICT_TRANS_TABLES,NO_ZERO_IN_DATE,NO_ZERO_DATE,ERROR_FOR_DIVISION_BY_ZERO',"
    " sql_require_primary_key = OFF, innodb_strict_mode = ON, group_concat_max_len = 1024"
)
"""Session settings that the drills' statements rely on, regardless of the global settings."""


def _connect(socket: str) -> Any:
    # If MySQL's root has a password, the host's root user has an account created by the collection.
    for user in ("root", LOCAL_USER):
        # TLS is off: a TLS context costs a megabyte and 50 ms for each of thousands of connections.
        try:
            return pymysql.connect(
                unix_socket=socket,
                user=user,
                init_command=SESSION,
                autocommit=None,
                charset="utf8mb4",
                ssl_disabled=True,
                connect_timeout=60,
                read_timeout=300,
            )
        except pymysql.err.Error as error:
            if user == LOCAL_USER or error.args[:1] not in ACCESS_DENIED:
                raise DrillError(f"cannot connect to {socket}: {error}") from error
    raise AssertionError("unreachable: both accounts were tried")
