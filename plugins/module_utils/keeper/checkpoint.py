# SPDX-License-Identifier: BSD-2-Clause
"""The thread that samples the local receiver, and stores and publishes its checkpoint (``checkpoint_plan.py``)."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import secrets
from pathlib import Path
from typing import Callable, Optional, Sequence

from ..errors import HaError
from ..files import durable_file, relay_log_report
from ..gtid import GtidSet
from ..server import out_of_band_heartbeat, receiver_checkpoint, schema
from ..server.executed import read_executed
from ..server.keeper_report import Problem
from ..server.session import Row, Session
from ..server.state import ON, WITNESS, Contact, Member, ReceiverCheckpoint
from .checkpoint_plan import INTERVAL, PrimarySample, Tracker
from .disk_writer import DiskWriter
from .heartbeat import Clock, LocalState, Open, Worker
from .missed_failover import read_term
from .replica import QUERY_TIMEOUT
from .restart import systemctl

NAME = "checkpoint.json"
SOON = 0.25
"""Seconds until the next sample while mysqld is starting, or a replica has nothing to vouch for it yet."""
REPORT_AFTER = 10.0
"""Seconds after which a replica that has not caught up is reported."""

_STARTED_AT = """SELECT UNIX_TIMESTAMP() - VARIABLE_VALUE AS started_at
    FROM performance_schema.global_status WHERE VARIABLE_NAME = 'Uptime'"""
_SAMPLE = f"""SELECT LOWER(@@GLOBAL.server_uuid) AS server_uuid, @@GLOBAL.read_only AS read_only,
    @@GLOBAL.gtid_executed AS executed, @@GLOBAL.sync_relay_log AS sync_relay_log,
    (SELECT LOWER(primary_uuid) FROM {schema.SCHEMA}.term ORDER BY revision DESC LIMIT 1) AS primary_uuid,
    c.SERVICE_STATE AS receiver, LOWER(c.SOURCE_UUID) AS source_uuid, c.RECEIVED_TRANSACTION_SET AS retrieved,
    UNIX_TIMESTAMP(c.LAST_HEARTBEAT_TIMESTAMP) AS last_heartbeat_at,
    UNIX_TIMESTAMP(c.LAST_QUEUED_TRANSACTION_END_QUEUE_TIMESTAMP) AS last_queued_at,
    UNIX_TIMESTAMP(c.LAST_QUEUED_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP) AS last_queued_committed_at
    FROM (SELECT 1) one LEFT JOIN performance_schema.replication_connection_status c ON c.CHANNEL_NAME = ''"""
# The primary's keeper uses the same account.
_OUT_OF_BAND = f"""SELECT v.VARIABLE_VALUE AS word FROM performance_schema.threads AS own
    STRAIGHT_JOIN performance_schema.threads AS t ON t.PROCESSLIST_USER = own.PROCESSLIST_USER
    STRAIGHT_JOIN performance_schema.user_variables_by_thread AS v
        ON v.THREAD_ID = t.THREAD_ID AND v.VARIABLE_NAME = '{out_of_band_heartbeat.VARIABLE}'
    WHERE own.PROCESSLIST_ID = CONNECTION_ID()"""
_OWN_HEARTBEAT = f"""SELECT LOWER(server_uuid) AS server_uuid, term, sequence, source_active
    FROM {schema.SCHEMA}.heartbeat WHERE server_uuid = @@GLOBAL.server_uuid"""


def load(directory: str) -> Optional[ReceiverCheckpoint]:
    """Return the stored checkpoint; None if it is missing or unreadable."""
    try:
        return receiver_checkpoint.parse(Path(directory, NAME).read_text(encoding="utf-8", errors="replace"))
    except OSError:
        return None


def store(checkpoint: ReceiverCheckpoint, directory: str) -> None:
    """Replace the stored checkpoint, and sync it to disk.

    :raises OSError:
    """
    durable_file.make_directory(directory)
    durable_file.replace(os.path.join(directory, NAME), receiver_checkpoint.serialize(checkpoint) + "\n").close()


def end_watch(directory: str, run: Callable[[Sequence[str]], Optional[str]] = systemctl) -> None:
    """Erase the stored contact if the receiver outlives the keeper, because it would not be the last one.

    :raises HaError: ``checkpoint_unwritable``.
    """
    stored = load(directory)
    if stored is None or not stored.contact.connected:
        return
    if (run(("show", "--property=SystemState", "--value")) or "").strip() == "stopping":
        return
    try:
        store(dataclasses.replace(stored, contact=Contact()), directory)
    except OSError as error:
        message = _unwritable(directory, str(error.strerror or error))
        raise HaError("checkpoint_unwritable", message, next_step="Check that disk.") from error


def _unwritable(directory: str, cause: str) -> str:
    return f"cannot write the receiver checkpoint in {directory}: {cause}"


def identify_boot(runtime_directory: str) -> str:
    """Return a value that changes when the host boots. The kernel's boot ID would not in a container."""
    path, new = Path(runtime_directory, "boot"), secrets.token_hex(8)
    with contextlib.suppress(OSError):
        if not path.exists():
            path.write_text(new, encoding="ascii")
        return path.read_text(encoding="ascii") or new
    return new


class CheckpointWriter(Worker):
    """The thread that keeps the local replica's receiver checkpoint up to date.

    ``problems`` lists the problems to show in the keeper's report.

    :param connect: opens a session on another member.
    """

    def __init__(
        self,
        local_state: LocalState,
        open_session: Open,
        connect: Callable[[Member], Session],
        clock: Clock,
        log: Callable[[str], None],
        *,
        boot: str,
        directory: str = relay_log_report.DIRECTORY,
    ) -> None:
        super().__init__("checkpoint", open_session, clock)
        self._local_state = local_state
        self._connect = connect
        self._log = log
        self._boot = boot
        self._directory = directory
        self._disk = DiskWriter("checkpoint-file", clock)
        self._stored: Optional[ReceiverCheckpoint] = None
        self._tracker = Tracker(None)
        self._server_start: tuple[Optional[Session], int] = (None, 0)
        self._forgotten, self._forgotten_at = "", 0.0
        self._losses: Sequence[Problem] = ()

    @property
    def problems(self) -> Sequence[Problem]:
        cause = self._disk.error()
        text = f"{_unwritable(self._directory, cause)}; after a restart, this server may not count in a failover"
        return [Problem("checkpoint_unwritable", text, blocks_writes=False), *self._losses] if cause else self._losses

    def run(self) -> None:
        # Read here, so that the keeper starts even if that disk hangs.
        self._stored = load(self._directory)
        self._tracker = Tracker(self._stored)
        pause = 0.0
        while not self._local_state.wait_for_stop(pause):
            began, interval = self._clock(), SOON
            # The observer polls the same server and reports the error.
            with contextlib.suppress(HaError):
                interval = self.step()
            pause = began + interval - self._clock()

    def step(self) -> float:
        """Take one checkpoint, and return the seconds until the next is due."""
        session = self.session()
        if self._server_start[0] is not session:
            self._server_start = session, int(session.one(_STARTED_AT, within=QUERY_TIMEOUT)["started_at"])
        # Read before the sample, so that it cannot be about a later start.
        report = relay_log_report.read(self._directory)
        row = session.one(_SAMPLE, within=QUERY_TIMEOUT)
        named_primary = row["primary_uuid"] == row["server_uuid"]
        sample = self._as_checkpoint(row, _read_out_of_band(session) if row["receiver"] else "")
        checkpoint = self._tracker.record(sample, report, is_primary=named_primary and not row["read_only"])
        text = receiver_checkpoint.serialize(checkpoint)
        session.execute(receiver_checkpoint.PUBLISH_SQL, (text,), within=QUERY_TIMEOUT)
        self._disk.submit(lambda: self._store(checkpoint, report))
        self._disk.wait(SOON)
        self._losses = self._follow_up(session, checkpoint)
        just_marked = checkpoint.forgotten and self._clock() - self._forgotten_at < REPORT_AFTER
        return SOON if just_marked or (row["receiver"] and not checkpoint.retrieved) else INTERVAL

    def _as_checkpoint(self, row: Row, out_of_band: str) -> ReceiverCheckpoint:
        retrieved = GtidSet.parse(str(row["retrieved"] or ""))
        return ReceiverCheckpoint(
            server_uuid=str(row["server_uuid"]),
            started_at=self._server_start[1],
            boot=self._boot,
            stored=GtidSet.parse(str(row["executed"])) | retrieved,
            retrieved=retrieved,
            synced=int(row["sync_relay_log"]) == 1,
            contact=Contact(
                source_uuid=str(row["source_uuid"] or ""),
                connected=row["receiver"] == ON,
                last_heartbeat_at=float(row["last_heartbeat_at"] or 0.0),
                last_queued_at=float(row["last_queued_at"] or 0.0),
                last_queued_committed_at=float(row["last_queued_committed_at"] or 0.0),
                out_of_band=out_of_band,
            ),
        )

    def _store(self, checkpoint: ReceiverCheckpoint, report: Optional[relay_log_report.RelayLogReport]) -> None:
        if checkpoint != self._stored:
            store(checkpoint, self._directory)
            self._stored = checkpoint
        # mysqld may have started again while the disk hung. This checkpoint says nothing about that start's report.
        if report is not None and report == relay_log_report.read(self._directory):
            relay_log_report.remove(self._directory)

    def _follow_up(self, session: Session, checkpoint: ReceiverCheckpoint) -> list[Problem]:
        """Log a loss and its end, ask the primary for the bound, and report a loss that lasts."""
        text = f"{checkpoint.forgotten}; it counts in a failover again once it has caught up with the primary"
        if checkpoint.forgotten != self._forgotten:
            self._forgotten, self._forgotten_at = checkpoint.forgotten, self._clock()
            self._log(f"this server: {text}" if self._forgotten else "this server counts in a failover again")
        term = read_term(session) if self._forgotten else None
        if term is None:
            return []
        primary = self._tracker.primary_to_ask(term)
        if primary is not None:
            # While the primary is unreachable, the mark stays, and is reported below.
            with contextlib.suppress(HaError):
                self._ask_primary(primary)
        acknowledges = term.acknowledgement != WITNESS and term.entry(checkpoint.server_uuid) in term.acknowledgers
        lasts = self._clock() - self._forgotten_at >= REPORT_AFTER
        return [Problem("transactions_discarded", text, blocks_writes=False)] if acknowledges and lasts else []

    def _ask_primary(self, primary: Member) -> None:
        with contextlib.closing(self._connect(primary)) as session:
            row = session.one(_OWN_HEARTBEAT, within=QUERY_TIMEOUT)
            gtids = read_executed(session, within=QUERY_TIMEOUT)
        if row:
            uuid, active = str(row["server_uuid"]), bool(row["source_active"])
            self._tracker.record_primary(PrimarySample(uuid, int(row["term"]), int(row["sequence"]), active, gtids))


def _read_out_of_band(session: Session) -> str:
    """Return the newest out-of-band heartbeat on this server, as text; empty if there is none."""
    texts = [str(row["word"]) for row in session.query(_OUT_OF_BAND, within=QUERY_TIMEOUT)]
    dated = [(parsed.said_at, text) for text in texts if (parsed := out_of_band_heartbeat.parse(text))]
    return max(dated)[1] if dated else ""
