# SPDX-License-Identifier: BSD-2-Clause
"""Record the state of a rejoining server in the primary's ``rejoin`` table, which all other components rely on.

The first row is written before the binlog is truncated, so a rewound server never looks like an ordinary replica: a
convergence run that finds it waits until it has been compared with the primary.
"""

from __future__ import annotations

from ..server import schema
from ..server.session import Login, Session
from ..server.state import Member, Rejoin
from . import record

CONNECT_WITHIN = 2.0
WITHIN = 5.0


def announce(row: Rejoin, primary: Member, login: Login, *, within: float = WITHIN) -> None:
    """Write the row on the primary. The commit waits for semi-sync acknowledgements like any other.

    :param login: an account with the ``keeper`` duty, or a more privileged one.
    :raises HaError: the row was not written, or the outcome is unknown.
    """
    session = Session.connect(primary.name, primary.host, primary.port, login, within=CONNECT_WITHIN)
    try:
        schema.write_rejoin(session, row, within=within)
    finally:
        session.close()


def build_row(rewind_record: record.Record, state: str, why: str) -> Rejoin:
    """Build the ``rejoin`` table row for a rewound server."""
    return Rejoin(rewind_record.server_uuid, rewind_record.term, state, rewind_record.gtids, rewind_record.archive, why)
