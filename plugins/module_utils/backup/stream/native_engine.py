# SPDX-License-Identifier: BSD-2-Clause
"""The ``native`` engine: receive a server's binlog over the replication protocol."""

from __future__ import annotations

import socket
import uuid
from typing import Callable

from ...binlog import stream_protocol as protocol
from ...errors import HaError
from ...gtid import GtidSet
from ...server.session import Login, Session
from ...server.state import Member
from .source import HEARTBEAT, WITHIN, Connection

NAME = "native"


class Native(Connection):
    """A native connection. No statements can be run after ``stream``."""

    def __init__(self, login: Login, server_id: int, member: Member) -> None:
        """Connect to the member, without requesting its binlog yet.

        :raises ConnectFailed:
        """
        self._sql_session = Session.connect(member.name, member.host, member.port, login, within=WITHIN)
        self._server_id = server_id
        super().__init__(member, self._sql_session)

    def stream(self, file: str, position: int, has: Callable[[], GtidSet]) -> socket.socket:
        """Register as a replica, and request the binlog from this file and position; see ``Connection.stream``.

        The source itself sends heartbeats when it is idle.
        """
        replica_uuid = str(uuid.uuid5(uuid.NAMESPACE_OID, f"lossless.mysql_ha stream {self._server_id}"))
        self._sql_session.execute(protocol.prepare(HEARTBEAT), (replica_uuid, replica_uuid), within=WITHIN)
        connection = self._sql_session.take_socket()
        connection.settimeout(self.silence)
        try:
            connection.sendall(protocol.register(self._server_id, socket.gethostname()))
            answer = connection.recv(4096)
            if len(answer) > 4 and answer[4] == protocol.ERROR:
                number, text = protocol.failure(answer[4:])
                raise HaError("stream_refused", f"{self.member.name}: {text} ({number})", evidence={"errno": number})
            connection.sendall(protocol.dump(file, position, self._server_id))
        except HaError:
            connection.close()
            raise
        except OSError as error:
            connection.close()
            raise HaError("connection_lost", f"{self.member.name}: {error}") from error
        return connection
