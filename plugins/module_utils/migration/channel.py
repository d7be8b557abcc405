# SPDX-License-Identifier: BSD-2-Clause
"""The replication channel of a migration: from the source to a member, or back after the cutover.

Convergence refuses a member with a named channel, so ``site`` cannot open the cluster while the source takes writes.
"""

from __future__ import annotations

import time
from typing import Callable, Mapping, Sequence

from ..errors import HaError
from ..gtid import GtidSet
from ..replication import semi_sync
from ..replication.repoint import POLL_EVERY, receiver_options
from ..server import replica_threads
from ..server.deadline import Deadline
from ..server.executed import read_executed, wait_executed
from ..server.session import Login, Session
from ..server.state import MIGRATION_CHANNEL, Member
from .model import QUICKLY, WITHIN

_FOR_CHANNEL = f"FOR CHANNEL '{MIGRATION_CHANNEL}'"
_ALTERNATIVES = f"""SELECT HOST, PORT FROM mysql.replication_asynchronous_connection_failover
    WHERE Channel_name = '{MIGRATION_CHANNEL}'"""
_POLL_INTERVAL, _CONNECT_WITHIN = 1.0, 15.0
_CONNECT_RETRY, _HEARTBEAT_PERIOD = 5, 1.0


def attach(replica: Session, source: Member, login: Login, *, alternatives: Sequence[Member] = ()) -> bool:
    """Start replication from ``source``, and return whether it was not running.

    :param alternatives: the servers to which MySQL fails over when it loses the connection, the preferred one first.
    """
    if alternatives:
        _set_alternatives(replica, alternatives)
    status = _status(replica)
    if status.get("Replica_IO_Running") == status.get("Replica_SQL_Running") == "Yes":
        return False
    if status:
        replica_threads.stop(replica, MIGRATION_CHANNEL, within=WITHIN)
    fails_over = {"SOURCE_CONNECTION_AUTO_FAILOVER": 1, "SOURCE_RETRY_COUNT": 2, "SOURCE_CONNECT_RETRY": 1}
    _configure(replica, MIGRATION_CHANNEL, source, login, fails_over if alternatives else {})
    replica.execute(f"START REPLICA {_FOR_CHANNEL}", within=WITHIN)
    return True


def attach_member(member: Session, source: Member, login: Login) -> bool:
    """Attach a member to the source like ``attach``, after deferring the syncs of its relay log.

    The member acknowledges nothing, and with a sync for each event it would not keep up.
    """
    semi_sync.defer_relay_log_sync(member, within=WITHIN)
    return attach(member, source, login)


def detach_member(member: Session) -> None:
    detach(member)
    # This also makes it sync its relay log again.
    semi_sync.set_acknowledge(member, False, within=WITHIN)


def _configure(replica: Session, name: str, source: Member, login: Login, more: Mapping[str, int]) -> None:
    options = receiver_options(
        source,
        login.user,
        login.password,
        ca=login.ca,
        connect_retry=_CONNECT_RETRY,
        heartbeat_period=_HEARTBEAT_PERIOD,
    )
    options.update(more, SOURCE_AUTO_POSITION=1)
    statement = f"CHANGE REPLICATION SOURCE TO {', '.join(f'{each} = %s' for each in options)} FOR CHANNEL '{name}'"
    replica.execute(statement, tuple(options.values()), within=WITHIN, secret=True)


def _set_alternatives(replica: Session, servers: Sequence[Member]) -> None:
    for row in replica.query(_ALTERNATIVES, within=WITHIN):
        delete = "SELECT asynchronous_connection_failover_delete_source(%s, %s, %s, '')"
        replica.execute(delete, (MIGRATION_CHANNEL, row["HOST"], row["PORT"]), within=WITHIN)
    for rank, each in enumerate(servers):
        add = "SELECT asynchronous_connection_failover_add_source(%s, %s, %s, '', %s)"
        replica.execute(add, (MIGRATION_CHANNEL, each.host, each.replication_port, 100 - rank), within=WITHIN)


def probe(replica: Session, name: str, source: Member, login: Login) -> None:
    """Check on the unused channel ``name`` that the server can replicate from ``source``. It applies nothing.

    :raises HaError: ``receiver_not_connected``.
    """
    detach(replica, name)
    _configure(replica, name, source, login, {})
    try:
        replica.execute(f"START REPLICA IO_THREAD FOR CHANNEL '{name}'", within=WITHIN)
        # The binlog's name arrives only once the source has accepted the request for it.
        status = Deadline(_CONNECT_WITHIN).wait_until(
            lambda: _status(replica, name), POLL_EVERY, lambda row: row["Source_Log_File"] or row["Last_IO_Error"]
        )
        if not status["Source_Log_File"]:
            raise HaError(
                "receiver_not_connected",
                f"{replica.name} cannot replicate from {source.name}: {status['Last_IO_Error'] or 'no response'}",
                next_step=f"Open port {source.replication_port} for it, and let {login.user} log in from there.",
            )
    finally:
        detach(replica, name)


def exists(replica: Session) -> bool:
    return bool(_status(replica))


def wait_for(member: Session, gtids: GtidSet, *, stall: float) -> None:
    """Wait until the member has executed these transactions.

    :raises HaError: ``migration_stalled``: replication has stopped, or applied nothing for ``stall`` seconds.
    """
    left, since = len(gtids) + 1, time.monotonic()
    while not wait_executed(member, str(gtids), timeout=_POLL_INTERVAL, statement=min(max(stall, QUICKLY), WITHIN)):
        missing, status = gtids - read_executed(member, within=WITHIN), _status(member)
        if len(missing) < left:
            left, since = len(missing), time.monotonic()
        error = status.get("Last_SQL_Error") or status.get("Last_IO_Error")
        stopped = "No" in (status.get("Replica_IO_Running", "No"), status.get("Replica_SQL_Running"))
        if missing and (error or stopped or time.monotonic() - since > stall):
            why = error or "replication does not advance"
            raise HaError(
                "migration_stalled",
                f"{member.name} lacks {len(missing)} transactions: {why}",
                evidence={"member": member.name, "missing": str(missing)},
                next_step=f"See SHOW REPLICA STATUS {_FOR_CHANNEL} there, fix the cause, and run the playbook again. If"
                " these transactions are purged, start over (docs/migrate-in.md).",
            )


def catch_up(source: Session, replicas: Sequence[Session], stall: float) -> GtidSet:
    """Wait until the replicas have executed what their source has now, and return that."""
    gtids = read_executed(source, within=WITHIN)
    for each in replicas:
        wait_for(each, gtids, stall=stall)
    return gtids


def approach(catch_up_once: Callable[[float], object], lag: float = _POLL_INTERVAL, stall: float = WITHIN) -> None:
    """Catch up until that takes at most ``lag`` seconds, so that stopping the writes now costs no more.

    :raises HaError: ``migration_stalled``: the lag no longer shrinks.
    """
    deadline, shortest = Deadline(WITHIN), float("inf")
    while not deadline.over:
        began = time.monotonic()
        catch_up_once(stall)
        seconds = time.monotonic() - began
        if seconds <= lag:
            return
        if seconds < shortest:
            deadline, shortest = Deadline(WITHIN), seconds
    raise HaError(
        "migration_stalled",
        f"replication does not keep up with the writes: it stays at least {shortest:.1f} s behind",
        next_step="Pause the batch jobs or wait for less load, and run the playbook again.",
    )


def detach(replica: Session, name: str = MIGRATION_CHANNEL) -> None:
    if _status(replica, name):
        replica_threads.stop(replica, name, within=WITHIN)
        replica.execute(f"RESET REPLICA ALL FOR CHANNEL '{name}'", within=WITHIN)


def _status(replica: Session, name: str = MIGRATION_CHANNEL) -> dict[str, str]:
    rows = replica.query("SHOW REPLICA STATUS", within=WITHIN)
    found = next((row for row in rows if row["Channel_Name"] == name), {})
    return {column: str(value) for column, value in found.items()}
