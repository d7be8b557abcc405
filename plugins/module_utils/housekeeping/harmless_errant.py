# SPDX-License-Identifier: BSD-2-Clause
"""Neutralize a replica's errant transactions that changed no data, such as FLUSH PRIVILEGES.

MySQL logs those even with super_read_only. The replica finds them in its own binlog, and commits an empty transaction
with each GTID on the primary. While that is unreachable, it does so on the other replicas, so that they can fail over.
"""

from __future__ import annotations

import contextlib
import re
from typing import Callable, Iterator, Optional

from ..errors import HaError
from ..gtid import EMPTY, GtidSet
from ..server import locks, schema
from ..server.executed import executed
from ..server.session import ConnectFailed, Row, Session, get_dialect
from ..server.state import Member
from .config import WITHIN

MOST = 10_000
"""More errant transactions than this are not examined."""
_PAGE = 1000
_NO_DATA = re.compile(
    r"(use `([^`]|``)*`; )?(\s|/\*(?![!+])((?!\*/).)*\*/)*(FLUSH|(ANALYZE|OPTIMIZE)\s+TABLES?)\s",
    re.IGNORECASE | re.DOTALL,
)
_GTID = re.compile(r"GTID_NEXT= '([^']+)'")
_OWN = "SELECT LOWER(@@GLOBAL.server_uuid) AS server_uuid, @@GLOBAL.gtid_executed AS executed"

Position = tuple[str, int]


def changes_no_data(event: Row) -> bool:
    """Judge a transaction by the row of SHOW BINLOG EVENTS that follows its GTID. Pure."""
    return event["Event_type"] == "Query" and bool(_NO_DATA.match(str(event["Info"])))


def _events(session: Session, file: str, position: int) -> Iterator[Row]:
    while True:
        rows = session.query(f"SHOW BINLOG EVENTS IN %s FROM {position} LIMIT {_PAGE}", (file,), within=6 * WITHIN)
        yield from rows
        if len(rows) < _PAGE or rows[-1]["End_log_pos"] <= position:
            return
        position = int(rows[-1]["End_log_pos"])


def find_harmless(session: Session, gtids: GtidSet, since: Optional[Position] = None) -> set[str]:
    """Return those of these transactions that the binlog shows to be harmless. None was logged before ``since``."""
    found = set()
    for file in reversed([row["Log_name"] for row in session.query("SHOW BINARY LOGS", within=WITHIN)]):
        if not gtids:
            break
        before = GtidSet.parse(session.one("SHOW BINLOG EVENTS IN %s LIMIT 1, 1", (file,), within=WITHIN)["Info"])
        inside, gtids = gtids - before, gtids & before
        events = _events(session, file, since[1] if since and since[0] == file else 4)
        while inside and (event := next(events, None)):
            named = _GTID.search(str(event["Info"])) if event["Event_type"] == "Gtid" else None
            if named and named[1][:36] in inside.uuids and GtidSet.parse(named[1]) <= inside:
                inside -= GtidSet.parse(named[1])
                if changes_no_data(next(events, event)):
                    found.add(named[1])
    return found


class HarmlessErrant:
    """``connect`` opens a session on another member."""

    def __init__(self, connect: Callable[[Member], Session], log: Callable[[str], None]) -> None:
        self._connect, self._log = connect, log
        self._settled = self._examined = EMPTY
        self._since: Optional[Position] = None
        self._harmless: set[str] = set()

    def poll(self, local: Session, cluster: str) -> None:
        """Check a read-only server. Use a new instance after it was restarted, because it may reuse GTIDs then."""
        end = local.one(get_dialect(local, within=WITHIN).binary_log_status, within=WITHIN)
        row = local.one(_OWN, within=WITHIN)
        own = GtidSet.parse(row["executed"]).of([row["server_uuid"]])
        if not self._settled | self._examined <= own:
            self._settled, self._examined, self._since, self._harmless = EMPTY, EMPTY, None, set()
        if end and (own == self._settled or self._settle(local, cluster, row["server_uuid"], own - self._settled)):
            self._settled, self._since = own, (end["File"], int(end["Position"]))

    def _settle(self, local: Session, cluster: str, server_uuid: str, new: GtidSet) -> bool:
        """Pass the harmless transactions on, and return whether the primary has them."""
        rows = schema.query_if_exists(local, schema.SELECT_TERM, within=WITHIN)
        term = schema.term_from_row(rows[0]) if rows else None
        primary = term.entry(term.primary_uuid) if term else None
        if term is None or primary is None or primary.server_uuid == server_uuid:
            return False
        if locks.is_held(local, cluster, within=WITHIN):
            return False
        try:
            return self._pass_on(local, primary, new)
        except ConnectFailed:
            if term.entry(server_uuid) in term.acknowledgers:
                for peer in (m for m in term.acknowledgers if not m.witness and m.server_uuid != server_uuid):
                    with contextlib.suppress(HaError):
                        self._pass_on(local, peer, new)
            return False

    def _pass_on(self, local: Session, member: Member, new: GtidSet) -> bool:
        with contextlib.closing(self._connect(member)) as session:
            seen = session.one("SELECT @@GLOBAL.server_uuid AS id, @@GLOBAL.gtid_owned AS owned", within=WITHIN)
            # An earlier attempt may still wait for its acknowledgement.
            if seen["id"].lower() != member.server_uuid or any(uuid in seen["owned"] for uuid in new.uuids):
                return False
            lacking = new - GtidSet.parse(executed(session, within=WITHIN))
            if 0 < len(lacking - self._examined) <= MOST:
                self._harmless |= find_harmless(local, lacking - self._examined, self._since)
                self._examined |= lacking
            for gtid in sorted(each for each in self._harmless if GtidSet.parse(each) <= lacking):
                session.batch([("SET gtid_next = %s", (gtid,)), ("BEGIN", ()), ("COMMIT", ())], within=WITHIN)
                self._log(
                    f"the errant transaction {gtid} changed no data: committed it as an empty one on {member.name}"
                )
        return True
