# SPDX-License-Identifier: BSD-2-Clause
"""The receiver thread of a witness: receive all that has arrived, sync it once, and only then acknowledge."""

from __future__ import annotations

import contextlib
import dataclasses
import errno
import socket
import ssl
import threading
import time
from typing import Callable, Optional, Union

from ..binlog import events
from ..binlog import stream_protocol as protocol
from ..binlog.stream_relay import RelayCopier
from ..errors import HaError
from ..mysql_errors import ER
from ..server import acknowledgers, schema
from ..server.session import PROGRAM, Login, Session
from ..server.state import CONNECTING, OFF, ON, WITNESS_FULL
from ..services.service_log import INFO, WARNING, log
from .checkpoint import CONTACT_MARGIN
from .config import Config
from .orders import Source, set_running
from .tail import Tail

CONNECT_TIMEOUT = 4.0
_RECORD_TIMEOUT = 2.0
SILENCE = 8.0
"""Seconds without data after which the source counts as gone: the highest replica_net_timeout that a lease allows."""
LONGEST_SILENCE = 512.0
DISK_ERROR, SOURCE_REFUSED, LOST = ER.ERROR_ON_WRITE, ER.SOURCE_FATAL_ERROR_READING_BINLOG, ER.SERVER_LOST
"""MySQL's error numbers for these causes."""
_BUFFER = 2 << 20
"""Holds any event that the copier does not pass on in pieces."""
_SMALL = 32 << 10
"""Bytes for one sync up to which padding the file is worth writing them twice."""
_SOURCE = (
    "SELECT LOWER(@@GLOBAL.server_uuid) AS uuid, @@GLOBAL.version AS version, COUNT(*) AS semi_sync,"
    " @@GLOBAL.binlog_encryption AS encrypts"
    " FROM information_schema.PLUGINS WHERE PLUGIN_NAME IN ('rpl_semi_sync_source', 'rpl_semi_sync_master')"
    " AND PLUGIN_STATUS = 'ACTIVE'"
)


@dataclasses.dataclass
class Progress:
    """What a witness has heard from its source, named as in ``server.state.Receiver``. It outlives a freeze.

    ``contact_until``: see ``Checkpoint``.
    """

    state: str = OFF
    semi_sync: bool = False
    heartbeats: int = 0
    last_heartbeat_at: float = 0.0
    last_queued: str = ""
    last_queued_at: float = 0.0
    last_queued_committed_at: float = 0.0
    queueing: str = ""
    queueing_since: float = 0.0
    relay_bytes: int = 0
    source_log: str = ""
    source_uuid: str = ""
    contact_until: float = 0.0
    error_number: int = 0
    error: str = ""


class _Failure(Exception):
    """The end of a connection. ``fatal``: the receiver stops until it is started again."""

    def __init__(self, number: int, message: str, *, fatal: bool = False) -> None:
        super().__init__(message)
        self.number = number
        self.fatal = fatal


class _Sink:
    """Passes the stream to the tail, and records the progress."""

    def __init__(self, tail: Tail, progress: Progress, require_space: Callable[[], None]) -> None:
        self._tail = tail
        self._require_space = require_space
        self._progress = progress
        self._last: Optional[events.GtidEvent] = None
        self.open: Optional[events.GtidEvent] = None

    def describe(self, event: bytes) -> None:
        self._tail.describe(event)

    def write(self, data: Union[bytearray, memoryview]) -> None:
        self._tail.write(data)
        self._progress.relay_bytes += len(data)

    def file_is_full(self) -> bool:
        return self._tail.file_is_full

    def rotate(self) -> None:
        self._tail.rotate()
        self._require_space()

    def started(self, gtid: events.GtidEvent) -> None:
        self.open = gtid

    def completed(self, gtid: events.GtidEvent) -> None:
        if gtid.gtid is not None:
            self._tail.completed(gtid.gtid, gtid.transaction_length, gtid.original_commit_timestamp / 1e6)
        self._last, self.open = gtid, None

    def heartbeat(self) -> None:
        self._progress.heartbeats += 1
        self._progress.last_heartbeat_at = time.time()
        self._progress.contact_until = self._progress.last_heartbeat_at + CONTACT_MARGIN

    def publish(self) -> None:
        """Record the last complete transaction, and the one that is still arriving."""
        progress, last, self._last = self._progress, self._last, None
        if last is not None:
            progress.last_queued, progress.last_queued_at = str(last.gtid), time.time()
            progress.last_queued_committed_at = last.original_commit_timestamp / 1e6
            progress.contact_until = progress.last_queued_at + CONTACT_MARGIN
        queueing = str(self.open.gtid) if self.open else ""
        if queueing != progress.queueing:
            progress.queueing, progress.queueing_since = queueing, time.time() if queueing else 0.0


class Receiver(threading.Thread):
    """One run of the receiver, from a start to a stop. It reconnects by itself, and only to the same server."""

    def __init__(
        self,
        config: Config,
        server_uuid: str,
        source: Source,
        tail: Tail,
        progress: Progress,
        found: Callable[[Source, str], None],
        heard: Callable[[], None] = lambda: None,
        *,
        ordered: bool = True,
    ) -> None:
        """Create the thread without starting it.

        :param found: called with the source, its UUID filled in, and its version, before anything is requested.
        :param heard: called after the acknowledgements, whenever the progress has changed.
        :param ordered: a command starts it, and not a restart of the witness. The command's sender knows whether the
            witness is registered, so the first attempt to connect does not check that.
        """
        super().__init__(name="receiver", daemon=True)
        self._config = config
        self._server_uuid = server_uuid
        self._source = source
        self._tail = tail
        self._progress = progress
        self._found = found
        self._heard = heard
        self._ordered = ordered
        self._timed_out = (0.0, 0)
        """After which transaction reads have timed out, and how often."""
        self._stopped = threading.Event()
        self._streaming = threading.Lock()
        self._socket: Optional[socket.socket] = None

    def stop(self) -> None:
        """Return once nothing more can be received or acknowledged. A login in progress is not waited for."""
        self._stopped.set()
        while not self._streaming.acquire(timeout=0.01):
            self._interrupt()
        self._progress.state = OFF
        self._streaming.release()

    def _interrupt(self) -> None:
        connection = self._socket
        if connection is not None:
            with contextlib.suppress(OSError):
                socket.socket.shutdown(connection, socket.SHUT_RDWR)

    def run(self) -> None:
        tried_at, last = -float("inf"), _Failure(DISK_ERROR, "the receiver has crashed; see its log", fatal=True)
        try:
            while not self._stopped.wait(max(tried_at + self._source.connect_retry - time.monotonic(), 0.0)):
                tried_at = time.monotonic()
                try:
                    self._follow()
                except _Failure as failure:
                    if failure.fatal:
                        last = failure
                        return
                    self._report(failure)
                self._ordered = False
        finally:
            self._report(last)

    def _report(self, failure: _Failure) -> None:
        with self._streaming:
            progress = self._progress
            if self._stopped.is_set():
                return
            if progress.error != str(failure):
                log(WARNING, f"not receiving: {failure}")
            if failure.fatal:
                with contextlib.suppress(OSError):
                    set_running(self._config.directory, False)
            progress.state = OFF if failure.fatal else CONNECTING
            progress.error_number, progress.error = failure.number, str(failure)

    def _follow(self) -> None:
        self._require_space()
        try:
            connection, source, version = self._connect()
        except HaError as error:
            raise _Failure(getattr(error, "errno", 0) or LOST, error.message) from error
        with contextlib.closing(connection), self._streaming:
            if self._stopped.is_set():
                return
            self._socket = connection
            try:
                self._found(source, version)
                self._source, self._progress.source_uuid = source, source.uuid
                self._tail.discard_unsynced()
                self._stream(connection)
            except HaError as error:
                number = error.evidence.get("errno") or LOST
                raise _Failure(number, error.message, fatal=number == SOURCE_REFUSED) from error
            except OSError as error:
                full = error.errno in (errno.ENOSPC, errno.EDQUOT)
                message = f"cannot write to {self._tail.directory}: {error.strerror}"
                passes = full or error.errno in (errno.EMFILE, errno.ENFILE)
                raise _Failure(WITNESS_FULL if full else DISK_ERROR, message, fatal=not passes) from error
            finally:
                self._socket, self._progress.queueing, self._progress.queueing_since = None, "", 0.0
                with contextlib.suppress(OSError):
                    self._tail.discard_unsynced()

    def _require_space(self) -> None:
        view = self._tail.view
        # The last file is never deleted, so it alone must not stop the witness.
        if view.size >= self._config.max_size and len(view.files) > 1:
            raise _Failure(
                WITNESS_FULL, "the witness has reached witness_max_size, because a replica lacks what it stores"
            )

    def _connect(self) -> tuple[socket.socket, Source, str]:
        source, within = self._source, CONNECT_TIMEOUT
        login = Login(source.user, source.password, ca=self._config.login.ca)
        session = Session.connect(
            "source", source.host, source.port, login, within=within, program=f"{PROGRAM} witness", batches=True
        )
        with contextlib.closing(session):
            prepare = (protocol.prepare(source.heartbeat_period), (self._server_uuid,) * 2)
            semi_sync = [(protocol.SEMI_SYNC, ())] if self._progress.semi_sync else []
            (row,) = session.batch([(_SOURCE, ()), prepare, *semi_sync], within=within)[0]
            if source.uuid not in ("", row["uuid"]):
                message = f"{source.host} is now another server ({row['uuid']}), which is followed only on command"
                raise _Failure(SOURCE_REFUSED, message, fatal=True)
            if semi_sync and not row["semi_sync"]:
                raise _Failure(LOST, f"{source.host} does not have the semi-sync source plugin")
            if semi_sync and not self._ordered and self._is_deregistered(row["uuid"]):
                message = f"the membership record on {source.host} no longer registers this witness"
                raise _Failure(ER.ACCOUNT_HAS_BEEN_LOCKED, message)
            if int(row["encrypts"]):
                self._tail.encrypt()
            return session.take_socket(), dataclasses.replace(source, uuid=row["uuid"]), row["version"]

    def _is_deregistered(self, source_uuid: str) -> bool:
        """Return whether the witness was deregistered while it was not connected.

        A locked account does not suffice: a sidecar shares it with its server, which may go on as a read replica.
        If the record cannot be read, the answer is no. Commits may be waiting, and the primary's keeper checks too.
        """
        source, login, within = self._source, self._config.login, _RECORD_TIMEOUT
        try:
            session = Session.connect(
                source.host, source.host, source.port, login, within=within, program=f"{PROGRAM} witness"
            )
            with contextlib.closing(session):
                term = schema.valid_term(session.query(schema.SELECT_TERM, within=within))
        except HaError as error:
            log(WARNING, f"connecting without checking the membership record: {error.message}")
            return False
        last = self._tail.last
        last_commit = max(last[1] if last else 0.0, self._progress.last_queued_committed_at)
        return acknowledgers.is_deregistered(self._server_uuid, term, source_uuid, last_commit)

    def _stream(self, connection: socket.socket) -> None:
        tail, progress = self._tail, self._progress
        sink = _Sink(tail, progress, self._require_space)
        copier = RelayCopier(sink, semi_sync=progress.semi_sync)
        buffer, filled = bytearray(_BUFFER), 0
        # The source skips this set, and the next acknowledgement covers it too, so it must be durable. The request
        # itself acknowledges nothing; see ``keeper/lost_ack_plan.py``.
        _send(connection, protocol.dump_gtid(tail.view.received, self._config.server_id))
        while not self._stopped.is_set():
            filled += self._receive_patiently(connection, memoryview(buffer)[filled:])
            used = copier.feed(buffer, filled)
            buffer[: filled - used], filled = buffer[used:filled], filled - used
            copier.flush()
            tail.sync()
            if self._stopped.is_set():
                # The sync may have hung for any time since the stop was requested.
                copier.requests.clear()
            # Acknowledge every position: MySQL may miscount if a replica skips one (``dialect.MAX_COPIES``).
            for file, position in copier.requests:
                _send(connection, protocol.acknowledgement(file, position))
            copier.requests.clear()
            sink.publish()
            progress.source_log = copier.file
            self._heard()
            if progress.state != ON:
                log(INFO, f"receiving from {self._source.host}" + (", and acknowledging" if progress.semi_sync else ""))
                progress.state, progress.error_number, progress.error = ON, 0, ""
            if sink.open is None:
                sink.rotate()
                if used < _SMALL:
                    tail.pad()

    def _receive_patiently(self, connection: socket.socket, space: memoryview) -> int:
        """Wait longer after each timeout at the same transaction: a source reads a whole event before it sends any."""
        at, timeouts = self._timed_out
        timeouts = timeouts if at == self._progress.last_queued_at else 0
        try:
            return _receive(connection, space, min(SILENCE * 4**timeouts, LONGEST_SILENCE))
        except _Failure as failure:
            if isinstance(failure.__cause__, socket.timeout):
                self._timed_out = self._progress.last_queued_at, timeouts + 1
            raise


def _receive(connection: socket.socket, space: memoryview, within: float) -> int:
    """Wait for data, then read all that has arrived."""
    try:
        connection.settimeout(within)
        count = connection.recv_into(space)
        if not count:
            raise ConnectionResetError(errno.ECONNRESET, "the source closed the connection")
    except OSError as error:
        raise _Failure(LOST, f"lost the connection to the source: {error}") from error
    connection.settimeout(0.0)
    # An error shows again in the next call, after this data is stored.
    with contextlib.suppress(ssl.SSLWantReadError, OSError):
        while count < len(space) and (more := connection.recv_into(space[count:])):
            count += more
    return count


def _send(connection: socket.socket, packet: bytes) -> None:
    try:
        connection.settimeout(SILENCE)
        connection.sendall(packet)
    except OSError as error:
        raise _Failure(LOST, f"lost the connection to the source: {error}") from error
