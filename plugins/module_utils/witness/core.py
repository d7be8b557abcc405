# SPDX-License-Identifier: BSD-2-Clause
"""A witness: its orders, its tail and its receiver. Every change is durable before its method returns."""

from __future__ import annotations

import contextlib
import dataclasses
import hmac
import json
import threading
import time
from typing import Any, Iterator, Mapping, Optional

from ..errors import HaError
from ..gtid import EMPTY, GtidSet
from ..server import out_of_band_heartbeat
from ..server.state import CONNECTING, OFF, Heartbeat
from ..services.service_log import INFO, WARNING, log
from . import forgotten, keys
from . import orders as stored
from .checkpoint import CONTACT_MARGIN, LONGEST_HEARTBEAT, Checkpoint, CheckpointFile
from .config import Config
from .orders import Source
from .receiver import Progress, Receiver
from .tail import FILE_SIZE, Tail

_STATUS_WAIT, _CHECKPOINT_WAIT = 0.05, 0.5
"""Seconds for which the status, and an out-of-band heartbeat, wait for another thread that is writing to the disk."""


class Witness:
    """The state of a running witness, and the commands that change it. The methods raise ``OSError`` if the disk fails.

    ``heartbeat`` is the last out-of-band heartbeat. For ``waits_for``, see ``WitnessTail``. ``forgotten`` is the reason
    why the witness must catch up before a failover counts it again, or empty. Changes set the event ``changed``.
    """

    def __init__(self, config: Config) -> None:
        """Load the witness's orders, checkpoint and stored transactions from its directory.

        :raises HaError: ``witness_damaged``.
        """
        self.config = config
        self.orders = stored.load(config.directory)
        self._checkpoints = CheckpointFile(config.directory)
        self._checkpointing = threading.RLock()
        before = self._checkpoints.stored
        if self._checkpoints.unreadable:
            forgotten.record(config.directory, "its checkpoint file was damaged")
        file_size = min(FILE_SIZE, config.max_size // 8)
        known = keys.load(config.archive_keys) if config.archive_keys else ()
        self.tail = Tail(config.directory, self.source_id, file_size, GtidSet.parse(before.synced), known)
        self.tail.damaged_file = before.damaged_file
        self.forgotten = forgotten.read(config.directory)
        self.progress = self._restore_progress(before)
        self.heartbeat = before.heartbeat
        self.waits_for: tuple[str, ...] = ()
        self.changed = threading.Event()
        self._started = time.monotonic()
        self._receiver: Optional[Receiver] = None
        self._may_resume = False
        """A freeze could not be made durable, so a restart would start the receiver."""
        self._freeze: Optional[object] = None if stored.is_running(config.directory) else object()
        """Identifies a durable freeze, until a command begins to change what the witness has received."""
        self._commands = threading.RLock()
        self._saving = threading.Lock()

    @property
    def source_id(self) -> int:
        """Return the server_id that the witness uses as a source.

        It differs from the configured one, because a sidecar's own server would refuse a source with the same ID.
        """
        return (self.config.server_id + (1 << 31)) % 0xFFFFFFFF + 1

    def resume(self) -> None:
        """Start the receiver again after a restart, unless it was stopped."""
        if self.orders.source and stored.is_running(self.config.directory):
            self.start(ordered=False)

    def close(self) -> None:
        """End the receiver without a freeze."""
        with self._commands:
            if self._receiver is not None:
                self._receiver.stop()
            self._receiver = None

    # --- the checkpoint ----------------------------------------------------------------------------------------------

    def store_checkpoint(self) -> None:
        with self._checkpointing:
            progress = dataclasses.replace(self.progress)
            self._checkpoints.store(
                Checkpoint(
                    *self._last_synced(),
                    source_uuid=progress.source_uuid,
                    source_log=progress.source_log,
                    queued_at=progress.last_queued_at,
                    contact_until=progress.contact_until,
                    heartbeat=self.heartbeat if len(json.dumps(self.heartbeat)) <= LONGEST_HEARTBEAT else "",
                    damaged_file=self.tail.damaged_file if self.tail.damage else 0,
                )
            )

    def _last_synced(self) -> tuple[str, float]:
        """Return the GTID and commit time of the last transaction. If its file is gone, the checkpoint has them."""
        last, before = self.tail.last, self._checkpoints.stored
        if last is not None:
            return str(last[0]), last[1]
        kept = GtidSet.parse(before.synced) <= self.tail.view.received
        return (before.synced, before.committed_at) if kept else ("", 0.0)

    def _restore_progress(self, before: Checkpoint) -> Progress:
        """Return the progress before a restart. The primary's last heartbeat looks no fresher by it than it was."""
        if self.orders.source is None or self.orders.source.uuid != before.source_uuid:
            return Progress()
        gtid, committed_at = self._last_synced() if before.queued_at else ("", 0.0)
        return Progress(
            last_heartbeat_at=before.contact_until,
            last_queued=gtid,
            last_queued_at=before.queued_at if gtid else 0.0,
            last_queued_committed_at=committed_at,
            source_log=before.source_log,
            source_uuid=before.source_uuid,
            contact_until=before.contact_until,
        )

    def _heard(self) -> None:
        """Store a checkpoint if the last one does not allow for this contact, as after a pause."""
        if self.progress.contact_until - CONTACT_MARGIN > self._checkpoints.stored.contact_until:
            self.store_checkpoint()

    def publish_heartbeat(self, text: str) -> None:
        """Keep an out-of-band heartbeat. One that reports another semi-sync state is stored at once, if possible."""
        self.heartbeat = text
        if _reported_state(text) != _reported_state(self._checkpoints.stored.heartbeat):
            # A disk that hangs keeps the lock, and the periodic checkpoint then stores it.
            with _try_lock(self._checkpointing, _CHECKPOINT_WAIT) as locked, contextlib.suppress(OSError):
                if locked:
                    self.store_checkpoint()

    # --- statements --------------------------------------------------------------------------------------------------

    def status(self, password: Optional[str] = None) -> dict[str, Any]:
        """Return the status. If the receiver is OFF in it, the witness is frozen, also after a restart.

        It does not wait for a command whose disk hangs. A freeze that is not durable yet is never reported as one.

        :param password: a replication password to compare with the one in use.
        """
        with _try_lock(self._commands, _STATUS_WAIT) as locked:
            freeze = self._freeze
            orders, progress = self.orders, dataclasses.replace(self.progress)
            view, source = self.tail.view, orders.source
            why = self.forgotten or self.tail.damage
            if progress.state == OFF and not (freeze is not None and freeze is self._freeze):
                may_resume = not locked or self._may_resume or stored.is_running(self.config.directory)
                progress.state = CONNECTING if may_resume else OFF
        return {
            "server_uuid": orders.server_uuid,
            "server_id": self.config.server_id,
            "version": orders.version,
            "clock": time.time(),
            "uptime": int(time.monotonic() - self._started),
            "received": str(view.received),
            "purged": str(view.purged),
            "size": view.size,
            "limit": self.config.max_size,
            "waits_for": self.waits_for,
            "acknowledge": orders.acknowledge,
            "term": orders.term,
            "heartbeat": self.heartbeat,
            "forgotten": why,
            "another_password": bool(
                source and password and not hmac.compare_digest(password.encode(), source.password.encode())
            ),
            "receiver": source and {**dataclasses.asdict(progress), **_as_receiver(source)},
        }

    def start(self, *, ordered: bool = True) -> None:
        """Start the receiver. For ``ordered``, see ``Receiver``."""
        with self._command():
            source = self.orders.source
            if source is None:
                raise HaError("witness_refused", "the witness has no source")
            if self.progress.state != OFF:
                return
            self._freeze = None
            stored.set_running(self.config.directory, True)
            progress = self.progress
            progress.state, progress.error_number, progress.error = CONNECTING, 0, ""
            progress.semi_sync = self.orders.acknowledge
            self._receiver = Receiver(
                self.config,
                self.orders.server_uuid,
                source,
                self.tail,
                progress,
                self._found,
                self._heard,
                ordered=ordered,
            )
            self._receiver.start()

    def stop(self) -> None:
        """Stop receiving and acknowledging until ``start`` or ``follow`` is called, even across a restart."""
        with self._command():
            self.close()
            self._may_resume = True
            stored.set_running(self.config.directory, False)
            self._may_resume, self.progress.error_number, self.progress.error = False, 0, ""
            self._freeze = self._freeze or object()

    def acknowledge(self, on: bool) -> None:
        """Set whether the receiver acknowledges from its next start."""
        with self._command():
            self._save(acknowledge=bool(on))

    def follow(self, source: Mapping[str, Any], password: str, acknowledge: bool, base: str = "") -> None:
        """Start receiving from a source. The receiver must be stopped.

        :param base: transactions that the database replicas have executed. If that is more than the witness has, it
            continues from there.
        """
        wanted, executed = Source(**source, password=password), GtidSet.parse(base)
        with self._command():
            self._require_stopped()
            self._freeze = None
            if self.tail.view.received < executed:
                self.tail.restart_from(executed)
            self._save(source=wanted, acknowledge=bool(acknowledge))
            self.progress = Progress()
            self.start()

    def reset(self, errant: Optional[str] = None) -> None:
        """Forget the source and all transactions. The receiver must be stopped.

        :param errant: the transactions to archive, from a caller that has verified that no failover needs the others.
            Without it, all are archived, and the witness does not count until it has caught up.
        """
        with self._command(), self._checkpointing:
            self._require_stopped()
            self._freeze = None
            gtids = self.tail.view.received if errant is None else GtidSet.parse(errant)
            if errant is None and gtids:
                forgotten.record(self.config.directory, "it was emptied with WITNESS RESET")
                self.forgotten = forgotten.read(self.config.directory)
            self._checkpoints.store(Checkpoint())
            self.tail.last = None
            archive = self.tail.restart_from(EMPTY, gtids)
            log(*((WARNING, f"archived the files with any of {gtids} in {archive}") if archive else (INFO, "reset")))
            self._save(source=None, acknowledge=False, term=None)
            self.progress, self.waits_for = Progress(), ()

    # --- the other threads -------------------------------------------------------------------------------------------

    def record_term(self, source: Source, row: Mapping[str, Any]) -> None:
        """Keep the membership record that was read from this source, unless the source has changed since."""
        with self._commands:
            if self.orders.source == source:
                self._save(term=row)

    def clear_forgotten(self, progress: Progress, logged: GtidSet) -> None:
        """Count again if the witness has all that its primary had logged, and still follows it with this progress."""
        with self._commands:
            if self.progress is progress and logged <= self.tail.view.received:
                self.store_checkpoint()
                forgotten.clear(self.config.directory)
                self.forgotten = ""
                log(INFO, "caught up with the primary; a failover counts this witness again")

    def _found(self, source: Source, version: str) -> None:
        self._save(source=source, version=version.partition("-")[0])
        self.changed.set()

    def _save(self, **changes: Any) -> None:
        with self._saving:
            orders = dataclasses.replace(self.orders, **changes)
            if orders != self.orders:
                stored.save(self.config.directory, orders)
                self.orders = orders

    def _require_stopped(self) -> None:
        if self.progress.state != OFF or stored.is_running(self.config.directory):
            raise HaError("witness_refused", "the receiver must be stopped first")

    @contextlib.contextmanager
    def _command(self) -> Iterator[None]:
        with self._commands:
            yield
        self.changed.set()


@contextlib.contextmanager
def _try_lock(lock: threading.RLock, within: float) -> Iterator[bool]:
    locked = lock.acquire(timeout=within)
    try:
        yield locked
    finally:
        if locked:
            lock.release()


def _reported_state(text: str) -> Optional[Heartbeat]:
    found = out_of_band_heartbeat.parse(text)
    return dataclasses.replace(found.heartbeat, sequence=0, written_at=0.0) if found else None


def _as_receiver(source: Source) -> dict[str, Any]:
    return {
        "source_host": source.host,
        "source_port": source.port,
        "source_uuid": source.uuid,
        "user": source.user,
        "connect_retry": source.connect_retry,
        "heartbeat_period": source.heartbeat_period,
        "auto_position": True,
        "ssl": True,
        "ssl_verify": True,
    }
