# SPDX-License-Identifier: BSD-2-Clause
"""The replication channel from the migration source to one member.

Convergence refuses a member with a named channel, so ``site`` cannot open the cluster while the source takes writes.
"""

from __future__ import annotations

import time

from ..errors import HaError
from ..gtid import GtidSet
from ..replication.repoint import receiver_options
from ..server import replica_threads
from ..server.executed import executed, wait_executed
from ..server.session import Login, Session
from ..server.state import MIGRATION_CHANNEL, Member

WITHIN = 60.0
_FOR_CHANNEL = f"FOR CHANNEL '{MIGRATION_CHANNEL}'"
_POLL_INTERVAL = 1.0
_CONNECT_RETRY, _HEARTBEAT_PERIOD = 5, 1.0


def attach(member: Session, source: Member, login: Login) -> bool:
    """Start replication from the source, and return whether it was not running."""
    status = _status(member)
    if status.get("Replica_IO_Running") == status.get("Replica_SQL_Running") == "Yes":
        return False
    if status:
        replica_threads.stop(member, MIGRATION_CHANNEL, within=WITHIN)
    options = receiver_options(
        source,
        login.user,
        login.password,
        ca=login.ca,
        connect_retry=_CONNECT_RETRY,
        heartbeat_period=_HEARTBEAT_PERIOD,
    )
    clause = ", ".join(f"{name} = %s" for name in options)
    statement = f"CHANGE REPLICATION SOURCE TO {clause}, SOURCE_AUTO_POSITION = 1 {_FOR_CHANNEL}"
    member.execute(statement, tuple(options.values()), within=WITHIN, secret=True)
    member.execute(f"START REPLICA {_FOR_CHANNEL}", within=WITHIN)
    return True


def wait_for(member: Session, gtids: GtidSet, *, stall: float) -> None:
    """Wait until the member has executed these transactions.

    :raises HaError: ``migration_stalled``: replication has stopped, or applied nothing for ``stall`` seconds.
    """
    left, since = len(gtids) + 1, time.monotonic()
    while not wait_executed(member, str(gtids), timeout=_POLL_INTERVAL, statement=WITHIN):
        missing, status = gtids - GtidSet.parse(executed(member, within=WITHIN)), _status(member)
        if len(missing) < left:
            left, since = len(missing), time.monotonic()
        error = status.get("Last_SQL_Error") or status.get("Last_IO_Error")
        stopped = "No" in (status.get("Replica_IO_Running", "No"), status.get("Replica_SQL_Running"))
        if missing and (error or stopped or time.monotonic() - since > stall):
            why = error or "replication does not advance"
            raise HaError(
                "migration_stalled",
                f"{member.name} lacks {len(missing)} transactions of the source: {why}",
                evidence={"member": member.name, "missing": str(missing)},
                next_step=f"See SHOW REPLICA STATUS {_FOR_CHANNEL} there, fix the cause, and run the playbook again. If"
                " the source has purged these transactions, start over (docs/migrate-in.md).",
            )


def detach(member: Session) -> None:
    if _status(member):
        replica_threads.stop(member, MIGRATION_CHANNEL, within=WITHIN)
        member.execute(f"RESET REPLICA ALL {_FOR_CHANNEL}", within=WITHIN)


def _status(member: Session) -> dict[str, str]:
    rows = member.query("SHOW REPLICA STATUS", within=WITHIN)
    found = next((row for row in rows if row["Channel_Name"] == MIGRATION_CHANNEL), {})
    return {name: str(value) for name, value in found.items()}
