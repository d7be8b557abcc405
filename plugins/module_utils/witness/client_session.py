# SPDX-License-Identifier: BSD-2-Clause
"""One client of a witness: its statements, by role, and the cluster lock.

Besides its own statements (``server/witness.py``), a witness answers those of ``server/locks.py``, the out-of-band
heartbeat, and the queries with which a MySQL replica opens a connection.
"""

from __future__ import annotations

import json
import re
import threading
import time
from typing import Callable, Mapping, Optional

from ..binlog import stream_protocol as protocol
from ..errors import HaError
from ..mysql_errors import ER
from ..server import out_of_band_heartbeat
from ..server import witness as verbs
from ..server.session_variables import WAIT_TIMEOUT
from ..services.service_log import INFO, log
from . import dump, wire
from .accounts import CONTROL, KEEPER, MONITOR, REJOIN, REPLICATION
from .core import Witness

Row = Optional[Mapping[str, Optional[object]]]
_TEXT = r"'((?:[^'\\]|\\.)*)'"
_ESCAPES = {"0": "\0", "n": "\n", "r": "\r", "Z": "\x1a"}
_LOCKING = (CONTROL, REJOIN)
_ALL = (CONTROL, KEEPER, MONITOR, REJOIN, REPLICATION)


class _Refused(Exception):
    def __init__(self, number: int, message: str) -> None:
        super().__init__(message)
        self.number = number


class Locks:
    """Named locks, each held by one session until it releases it or ends."""

    def __init__(self) -> None:
        self.holders: dict[str, ClientSession] = {}
        self._changed = threading.Condition()

    def take(self, name: str, session: ClientSession, wait: float) -> bool:
        with self._changed:
            free = self._changed.wait_for(lambda: self.holders.get(name, session) is session, wait)
            if free:
                self.holders[name] = session
            return free

    def release(self, session: ClientSession, name: Optional[str] = None) -> None:
        with self._changed:
            self.holders = {n: s for n, s in self.holders.items() if s is not session or name not in (None, n)}
            self._changed.notify_all()


class ClientSession:
    """A client that has logged in."""

    def __init__(self, witness: Witness, locks: Locks, client: wire.Wire, role: str, who: Mapping[str, object]) -> None:
        """Start the session of a client that has logged in with this role.

        :param who: the client's ``thread``, ``user`` and ``host``.
        """
        self._witness = witness
        self._locks = locks
        self._wire = client
        self._role = role
        self._who = who
        self._idle_timeout = float(WAIT_TIMEOUT)

    def run(self) -> None:
        """Answer commands until the client leaves.

        :raises OSError: the connection has ended.
        """
        try:
            while True:
                self._wire.socket.settimeout(self._idle_timeout)
                packet = self._wire.receive()
                if not packet or packet[0] == wire.QUIT:
                    return
                try:
                    self._command(packet[0], packet[1:])
                except _Refused as refused:
                    self._wire.error(refused.number, str(refused))
        finally:
            self._locks.release(self)

    def _command(self, command: int, body: bytes) -> None:
        if command == wire.QUERY:
            # A client library escapes each newline in a string.
            statements = body.decode("utf-8", "replace").split(";\n")
            for number, statement in enumerate(statements, 1):
                row, more = self._statement(statement.strip()), number < len(statements)
                if row is None:
                    self._wire.ok(more)
                else:
                    self._wire.row(row, more)
        elif command in (wire.PING, protocol.REGISTER):
            self._wire.ok()
        elif command == protocol.DUMP_GTID:
            self._require(REPLICATION)
            self._dump(body)
        else:
            raise _Refused(ER.UNKNOWN_COM, "a witness does not support this command")

    def _dump(self, body: bytes) -> None:
        log(INFO, f"sending transactions to {self._who['host']}")
        try:
            dump.send(self._wire, self._witness.tail, protocol.requested_without(body), self._witness.source_id)
        except HaError as error:
            raise _Refused(ER.SOURCE_FATAL_ERROR_READING_BINLOG, error.message) from error

    def _require(self, *roles: str) -> None:
        if self._role not in roles:
            raise _Refused(
                ER.SPECIFIC_ACCESS_DENIED, f"access denied: {self._who['user']} may not do this on a witness"
            )

    def _statement(self, sql: str) -> Row:
        for pattern, roles, handler in _STATEMENTS:
            found = pattern.fullmatch(sql)
            if found:
                self._require(*roles)
                return handler(self, *(_unescape(text or "") for text in found.groups()))
        raise _Refused(ER.NOT_SUPPORTED_YET, "this is a witness, not a database server; try WITNESS STATUS")

    # --- statements --------------------------------------------------------------------------------------------------

    def witness_statement(self, verb: str, options: str) -> Row:
        witness, verb = self._witness, verb.upper()
        changes: Mapping[str, Callable[..., None]] = {
            verbs.START: witness.start,
            verbs.STOP: witness.stop,
            verbs.FOLLOW: witness.follow,
            verbs.ACKNOWLEDGE: witness.acknowledge,
            verbs.RESET: witness.reset,
        }
        if verb != verbs.STATUS and verb not in changes:
            raise _Refused(
                ER.NOT_SUPPORTED_YET, f"unknown statement; use WITNESS {', '.join((verbs.STATUS, *changes))}"
            )
        if verb != verbs.STATUS or options not in ("", "{}"):
            self._require(CONTROL)
        try:
            given = json.loads(options or "{}")
            if verb == verbs.STATUS:
                return {"status": json.dumps(witness.status(**given))}
            log(INFO, f"WITNESS {verb} by {self._who['user']} from {self._who['host']}")
            changes[verb](**given)
        except HaError as error:
            raise _Refused(ER.UNKNOWN_ERROR, error.message) from error
        except OSError as error:
            raise _Refused(ER.UNKNOWN_ERROR, f"cannot write to {witness.config.directory}: {error.strerror}") from error
        except (AttributeError, RecursionError, TypeError, ValueError) as error:
            raise _Refused(ER.UNKNOWN_ERROR, f"invalid options for WITNESS {verb}") from error
        return {"status": json.dumps(witness.status())}

    def publish_heartbeat(self, text: str) -> Row:
        self._witness.publish_heartbeat(text)
        return None

    def set_variables(self, assignments: str) -> Row:
        timeout = re.search(r"\bwait_timeout = (\d{1,8})", assignments)
        self._idle_timeout = float(max(int(timeout[1]), 1)) if timeout else self._idle_timeout
        return None

    def get_lock(self, name: str, wait: str) -> Row:
        return {"got": int(self._locks.take(name, self, int(wait)))}

    def owns_lock(self, name: str) -> Row:
        return {"mine": int(self._locks.holders.get(name) is self)}

    def lock_holder(self, name: str) -> Row:
        holder = self._locks.holders.get(name)
        who = holder._who if holder else dict.fromkeys(self._who)
        return {**who, "program": "a client of the witness"}

    def release_lock(self, name: str) -> Row:
        self._locks.release(self, name)
        return None

    def variable(self, name: str) -> Row:
        values = {
            "1": 1,
            "unix_timestamp()": int(time.time()),
            "@@global.server_id": self._witness.source_id,
            "@@global.server_uuid": self._witness.orders.server_uuid,
            "@@global.gtid_mode": "ON",
            "@source_binlog_checksum": "CRC32",
            "@master_binlog_checksum": "CRC32",
        }
        if name.lower() not in values:
            raise _Refused(ER.UNKNOWN_SYSTEM_VARIABLE, "this is a witness, which has no such variable")
        return {name: values[name.lower()]}


def _unescape(text: str) -> str:
    return re.sub(r"\\(.)", lambda found: _ESCAPES.get(found[1], found[1]), text)


_PATTERNS: tuple[tuple[str, tuple[str, ...], Callable[..., Row]], ...] = (
    (rf"WITNESS (\w+)(?: {_TEXT})?", (CONTROL, KEEPER, MONITOR, REJOIN), ClientSession.witness_statement),
    (rf"SET @{out_of_band_heartbeat.VARIABLE} = {_TEXT}", (KEEPER,), ClientSession.publish_heartbeat),
    (r"(?:SET (?:NAMES|SESSION|AUTOCOMMIT|@(?!@))|DO 0\b)(.*)", _ALL, ClientSession.set_variables),
    (rf"SELECT GET_LOCK\({_TEXT}, (\d{{1,5}})\) AS got", _LOCKING, ClientSession.get_lock),
    (rf"SELECT IS_USED_LOCK\({_TEXT}\) = CONNECTION_ID\(\) AS mine", _LOCKING, ClientSession.owns_lock),
    (rf"SELECT p\.ID AS thread, .* p\.ID = IS_USED_LOCK\({_TEXT}\)", _LOCKING, ClientSession.lock_holder),
    (rf"DO RELEASE_LOCK\({_TEXT}\)", _LOCKING, ClientSession.release_lock),
    (r"SELECT (\S+)", _ALL, ClientSession.variable),
)
_STATEMENTS = tuple((re.compile(text, re.IGNORECASE), roles, handler) for text, roles, handler in _PATTERNS)
