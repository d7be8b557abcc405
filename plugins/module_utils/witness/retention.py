# SPDX-License-Identifier: BSD-2-Clause
"""The thread that reads the database servers for a witness, and deletes what they make unnecessary.

A witness on its own host deletes a transaction once every database server that is a semi-sync replica has executed it,
and a sidecar once its own server has. So each of those can always catch up from the witness (docs/safety.md).
"""

from __future__ import annotations

import contextlib
import threading
from typing import Any, Mapping, Optional

from ..errors import HaError
from ..gtid import GtidSet
from ..server import schema
from ..server.session import PROGRAM, Session
from ..server.signals import set_signal
from ..server.state import OFF, ON, WITNESS_FULL
from ..server.witness import SIDECAR_LOCK
from ..services.service_log import WARNING, log
from .core import Witness
from .orders import Source

POLL_EVERY = 0.5
WITHIN = 2.0
_EXECUTED = "SELECT LOWER(@@GLOBAL.server_uuid) AS uuid, @@GLOBAL.gtid_executed AS executed"
_ENCRYPTS = "SELECT @@GLOBAL.binlog_encryption AS encrypts"

Address = tuple[str, int]


class Retention(threading.Thread):
    """The thread that deletes the witness's files once they are no longer needed.

    It never delays the receiver. While it cannot read a database server, it deletes nothing.
    """

    def __init__(self, witness: Witness) -> None:
        super().__init__(name="retention", daemon=True)
        self._witness = witness
        self._sessions: dict[Address, Session] = {}
        self._pending: Optional[tuple[Source, Mapping[str, Any], GtidSet]] = None
        self._logged = ""

    def run(self) -> None:
        while True:
            self._witness.changed.wait(POLL_EVERY)
            self._witness.changed.clear()
            try:
                self.poll()
                self._logged = ""
            except (HaError, OSError) as error:
                if str(error) != self._logged:
                    log(WARNING, f"cannot delete old transactions: {error}")
                self._logged = str(error)

    def poll(self) -> None:
        server, source = self._witness.config.server, self._witness.orders.source
        if server is not None:
            self._poll_own_server(server)
        elif source is not None and source.uuid and self._witness.progress.state != OFF:
            self._poll_cluster(source)

    def _poll_own_server(self, server: Address) -> None:
        witness, progress = self._witness, self._witness.progress
        if witness.orders.source is None and server not in self._sessions:
            return
        witness.waits_for = (server[0],)
        acknowledges = progress.state != OFF and progress.semi_sync and progress.error_number != WITNESS_FULL
        set_signal(self._session(server), SIDECAR_LOCK, acknowledges, within=WITHIN)
        self._follow_encryption(server)
        view = witness.tail.view
        if len(view.files) > 1:
            self._delete(view.received & self._executed(server))
        if witness.tail.view.files[:1] != view.files[:1] or len(view.files) < 2:
            witness.waits_for = ()

    def _poll_cluster(self, source: Source) -> None:
        witness, address = self._witness, (source.host, source.port)
        self._record_if_received()
        self._follow_encryption(address)
        # Take the view first: a replica that is registered after the record is read has received all of it.
        view = witness.tail.view
        row = self._session(address).one(schema.SELECT_TERM, within=WITHIN)
        committed = self._executed(address, source.uuid)
        if not row:
            return
        if row != witness.orders.term and (self._pending is None or self._pending[:2] != (source, row)):
            self._pending = (source, row, committed)
            self._record_if_received()
        if len(view.files) < 2:
            witness.waits_for = ()
            return
        term = schema.term_from_row(row)
        replicas = term.acknowledging_servers
        elsewhere, oldest, lagging = view.received & committed, view.through(0), []
        for member in replicas:
            executed = GtidSet()
            with contextlib.suppress(HaError):
                executed = self._executed((member.host, member.port), member.server_uuid)
            elsewhere &= executed
            lagging += [] if oldest <= executed else [member.name]
        witness.waits_for = tuple(lagging)
        # Without a replica no failover is possible, and the files are the only copy beside the primary's.
        # A standby city that lags may need them for a forced promotion.
        self._delete(elsewhere, keep=0 if replicas and not term.standbys else witness.config.max_size // 4)

    def _follow_encryption(self, address: Address) -> None:
        """Encrypt once this server does. It can begin to while the receiver stays connected."""
        tail = self._witness.tail
        if not tail.encrypts and int(self._session(address).one(_ENCRYPTS, within=WITHIN)["encrypts"]):
            tail.encrypt()

    def _delete(self, elsewhere: GtidSet, keep: int = 0) -> None:
        tail = self._witness.tail
        # The last transaction may go with its file. A full disk must not prevent the deletion.
        with contextlib.suppress(OSError):
            self._witness.store_checkpoint()
        while tail.view.size > keep and tail.delete_oldest(elsewhere):
            pass

    def _record_if_received(self) -> None:
        """Report a membership record only once the witness has it in its tail, as a replica does."""
        if self._pending is not None and self._pending[2] <= self._witness.tail.view.received:
            (source, row, _committed), self._pending = self._pending, None
            if self._witness.progress.state == ON:
                self._witness.record_term(source, row)

    def _executed(self, address: Address, server_uuid: str = "") -> GtidSet:
        row = self._session(address).one(_EXECUTED, within=WITHIN)
        if server_uuid not in ("", row["uuid"]):
            raise HaError("another_server", f"{address[0]} is not the server in the membership record")
        return GtidSet.parse(row["executed"])

    def _session(self, address: Address) -> Session:
        session = self._sessions.get(address)
        if session is None or not session.usable:
            login = self._witness.config.login
            session = Session.connect(address[0], *address, login, within=WITHIN, program=f"{PROGRAM} witness")
            self._sessions[address] = session
        return session
