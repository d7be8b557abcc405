# SPDX-License-Identifier: BSD-2-Clause
"""A witness: its orders, its tail and its receiver. Every change is durable before its method returns."""

from __future__ import annotations

import contextlib
import dataclasses
import hmac
import threading
import time
from typing import Any, Iterator, Mapping, Optional

from ..errors import HaError
from ..gtid import EMPTY, GtidSet
from ..server.state import CONNECTING, OFF
from ..service_log import INFO, WARNING, log
from . import orders as stored
from .config import Config
from .orders import Source
from .receiver import Progress, Receiver
from .tail import FILE_SIZE, Tail


class Witness:
    """The methods raise ``OSError`` if the disk fails.

    ``heartbeat``: the last out-of-band heartbeat. ``waits_for``: see ``WitnessTail``. Changes set ``changed``.
    """

    def __init__(self, config: Config) -> None:
        """:raises HaError: ``witness_damaged``."""
        self.config = config
        self.orders = stored.load(config.directory)
        self.tail = Tail(config.directory, self.source_id, min(FILE_SIZE, config.max_size // 8))
        self.progress = Progress()
        self.heartbeat = ""
        self.waits_for: tuple[str, ...] = ()
        self.changed = threading.Event()
        self._started = time.monotonic()
        self._receiver: Optional[Receiver] = None
        self._may_resume = False
        """A freeze could not be made durable, so a restart would start the receiver."""
        self._commands = threading.RLock()
        self._saving = threading.Lock()

    @property
    def source_id(self) -> int:
        """Return its server_id as a source. A sidecar's own server would refuse a source with the same one."""
        return (self.config.server_id + (1 << 31)) % 0xFFFFFFFF + 1

    def resume(self) -> None:
        """Start the receiver again after a restart, unless it was stopped."""
        if self.orders.source and stored.is_running(self.config.directory):
            self.start()

    def close(self) -> None:
        """End the receiver without a freeze."""
        with self._commands:
            if self._receiver is not None:
                self._receiver.stop()
            self._receiver = None

    # --- statements --------------------------------------------------------------------------------------------------

    def status(self, password: Optional[str] = None) -> dict[str, Any]:
        """Return the status. If the receiver is OFF in it, the witness is frozen, also after a restart.

        :param password: a replication password to compare with the one in use.
        """
        with self._commands:
            orders, progress = self.orders, dataclasses.replace(self.progress)
            view, source = self.tail.view, orders.source
            if progress.state == OFF and (self._may_resume or stored.is_running(self.config.directory)):
                progress.state = CONNECTING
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
            "another_password": bool(
                source and password and not hmac.compare_digest(password.encode(), source.password.encode())
            ),
            "receiver": source and {**dataclasses.asdict(progress), **_as_receiver(source)},
        }

    def start(self) -> None:
        with self._command():
            source = self.orders.source
            if source is None:
                raise HaError("witness_refused", "the witness has no source")
            if self.progress.state != OFF:
                return
            stored.set_running(self.config.directory, True)
            progress = self.progress
            progress.state, progress.error_number, progress.error = CONNECTING, 0, ""
            progress.semi_sync = self.orders.acknowledge
            self._receiver = Receiver(self.config, self.orders.server_uuid, source, self.tail, progress, self._found)
            self._receiver.start()

    def stop(self) -> None:
        """Freeze: receive and acknowledge nothing until ``start`` or ``follow``, also after a restart."""
        with self._command():
            self.close()
            self._may_resume = True
            stored.set_running(self.config.directory, False)
            self._may_resume, self.progress.error_number, self.progress.error = False, 0, ""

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
            if self.tail.view.received < executed:
                self.tail.restart_from(executed)
            self._save(source=wanted, acknowledge=bool(acknowledge))
            self.progress = Progress()
            self.start()

    def reset(self, errant: str = "") -> None:
        """Forget the source and all transactions, but archive the errant ones. The receiver must be stopped."""
        gtids = GtidSet.parse(errant)
        with self._command():
            self._require_stopped()
            archive = self.tail.restart_from(EMPTY, gtids)
            log(*((WARNING, f"archived the errant transactions {gtids} in {archive}") if archive else (INFO, "reset")))
            self._save(source=None, acknowledge=False, term=None)
            self.progress, self.waits_for = Progress(), ()

    # --- the other threads -------------------------------------------------------------------------------------------

    def record_term(self, source: Source, row: Mapping[str, Any]) -> None:
        """Keep the membership record that was read from this source, unless the source has changed since."""
        with self._commands:
            if self.orders.source == source:
                self._save(term=row)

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
