# SPDX-License-Identifier: BSD-2-Clause
"""Decide when a witness that may have lost acknowledged transactions has received them all again.

Whatever it acknowledged is in its primary's binlog. There it is either committed (``gtid_executed``), or still waits
for another replica (``gtid_owned``). So the witness has caught up once it has both sets, as read after the loss.
"""

from __future__ import annotations

import re
from typing import Optional

from ..gtid import GtidSet
from ..server.session import PROGRAM, Login, Session
from ..server.state import ON
from .core import Witness
from .orders import Source
from .receiver import CONNECT_TIMEOUT, Progress

_OWNED = "SELECT @@GLOBAL.gtid_owned AS owned"
_EXECUTED = (
    "SELECT LOWER(@@GLOBAL.server_uuid) AS uuid, @@GLOBAL.super_read_only AS read_only,"
    " @@GLOBAL.gtid_executed AS executed"
)


class CatchUp:
    """Checks whether the witness has caught up. It queries the source only while ``forgotten`` is set."""

    def __init__(self, witness: Witness) -> None:
        self._witness = witness
        self._progress: Optional[Progress] = None
        self._session: Optional[Session] = None
        self._target: Optional[GtidSet] = None

    def poll(self) -> None:
        """Clear the witness's ``forgotten`` mark if it has received everything that its primary had logged.

        :raises HaError: the primary cannot be queried.
        :raises OSError: the witness's files cannot be updated.
        """
        witness = self._witness
        progress, source = witness.progress, witness.orders.source
        needed = witness.forgotten and progress.state == ON
        # Each FOLLOW and RESET replaces the progress.
        if not needed or progress is not self._progress:
            if self._session is not None:
                self._session.close()
            self._progress, self._session, self._target = progress, None, None
        logged = self._read_logged(source) if needed and source else None
        if logged is not None:
            # A session can own a GTID and give it up.
            self._target = logged if self._target is None else self._target & logged
            witness.clear_forgotten(progress, self._target)

    def _read_logged(self, source: Source) -> Optional[GtidSet]:
        """Return all transactions that the source has written; None unless it is the primary."""
        within = CONNECT_TIMEOUT
        if self._session is None or not self._session.usable:
            login = Login(source.user, source.password, ca=self._witness.config.login.ca)
            self._session = Session.connect(
                source.host, source.host, source.port, login, within=within, program=f"{PROGRAM} witness"
            )
        # In this order, a transaction that commits meanwhile is in one of the sets.
        owned = self._session.one(_OWNED, within=within)["owned"]
        row = self._session.one(_EXECUTED, within=within)
        if row["uuid"] != source.uuid or int(row["read_only"]):
            return None
        return parse_owned(owned or "") | GtidSet.parse(row["executed"])


def parse_owned(text: str) -> GtidSet:
    """Parse ``gtid_owned``, where each number is followed by ``#`` and a thread, and no comma precedes a UUID."""
    separated = re.sub(r"(?<=\d)(?=[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-)", ",", text)
    return GtidSet.parse(re.sub(r"#\d+", "", separated))
