# SPDX-License-Identifier: BSD-2-Clause
"""Re-pointing a replica to a source without discarding transactions that it received but has not applied.

An acknowledgement means "in the relay log", so a relay log that is deleted before it is applied is a lost transaction.
CHANGE REPLICATION SOURCE TO deletes the relay logs when *both* threads are stopped. It keeps them if the applier is
running and only receiver options are given: no SOURCE_AUTO_POSITION, RELAY_LOG_* or SOURCE_DELAY (reference manual,
"CHANGE REPLICATION SOURCE TO"; tested on 9.7.4). Therefore:

* A channel that already uses auto-position is changed with the receiver stopped, the applier running, and receiver
  options only.
* SOURCE_AUTO_POSITION=1 is set only on a server that has no channel yet, or has executed everything it received.
* SOURCE_DELAY is changed the other way round: with the applier stopped and the receiver running.
* RESET REPLICA is never used here, and only ``discard_relay_logs`` deletes relay logs on purpose.

Convergence, failover and rejoin all attach replicas through this module. It handles the default channel only.
"""

from __future__ import annotations

import dataclasses
import time
from typing import Any, Callable, Optional

from ..errors import HaError
from ..gtid import EMPTY, GtidSet
from ..server import applier as applying
from ..server import witness
from ..server.applier_errors import FIRST_FAILED_WORKER, advise_on_applier
from ..server.applier_progress import StallTimer
from ..server.deadline import Deadline
from ..server.dialect import RETRY_FOREVER, SUPER_READ_ONLY
from ..server.replica_threads import STOP_TIMED_OUT
from ..server.session import Session, Statement, StatementFailed
from ..server.state import CONNECTING, OFF, ON, Member, Receiver, ServerState
from ..topology.lineage import rejoin_command
from . import semi_sync

DEFAULT_CA = "/etc/lossless-mysql-ha/tls/ca.pem"
POLL_EVERY = 0.05
ACTIVITY_POLL_EVERY = 0.25
"""Seconds between reads of the applier's activity, which cost more than reads of its position."""
_START = "START REPLICA FOR CHANNEL ''"


@dataclasses.dataclass(frozen=True)
class Threads:
    """The state of the default channel's receiver and applier. ``configured`` is false if there is no channel.

    ``source_uuid``: the last source that the receiver was connected to. ``queueing``: the transaction being received.
    ``begun``: the transaction that the applier has begun and not yet read to its end.
    """

    server_uuid: str
    configured: bool
    receiver: str
    applier: str
    auto_position: bool
    retrieved: GtidSet
    executed: GtidSet
    receiver_error: int
    receiver_message: str
    applier_error: int
    applier_message: str
    source_uuid: str = ""
    queueing: str = ""
    begun: str = ""

    @property
    def unapplied(self) -> GtidSet:
        return self.retrieved - self.executed

    @property
    def connected(self) -> bool:
        """Return whether the receiver is connected. Its state is ON a moment before it knows the source's UUID."""
        return self.receiver == ON and bool(self.source_uuid)


_THREADS = f"""SELECT @@GLOBAL.server_uuid AS server_uuid, c.HOST AS host, c.AUTO_POSITION AS auto_position,
    s.SERVICE_STATE AS receiver, s.SOURCE_UUID AS source_uuid, s.RECEIVED_TRANSACTION_SET AS retrieved,
    s.QUEUEING_TRANSACTION AS queueing,
    s.LAST_ERROR_NUMBER AS receiver_error, s.LAST_ERROR_MESSAGE AS receiver_message,
    a.SERVICE_STATE AS applier, k.PROCESSING_TRANSACTION AS begun,
    GREATEST(IFNULL(k.LAST_ERROR_NUMBER, 0), IFNULL(w.number, 0)) AS applier_error,
    IF(IFNULL(w.number, 0) > 0, w.message, k.LAST_ERROR_MESSAGE) AS applier_message
    FROM performance_schema.replication_connection_configuration c
    JOIN performance_schema.replication_connection_status s USING (CHANNEL_NAME)
    JOIN performance_schema.replication_applier_status a USING (CHANNEL_NAME)
    LEFT JOIN performance_schema.replication_applier_status_by_coordinator k USING (CHANNEL_NAME)
    LEFT JOIN ({FIRST_FAILED_WORKER}) w ON TRUE
    WHERE CHANNEL_NAME = ''"""


_READ: tuple[Statement, ...] = (
    (_THREADS, ()),
    ("SELECT @@GLOBAL.server_uuid AS server_uuid, @@GLOBAL.gtid_executed AS executed", ()),
)


def read_threads(session: Session, *, within: float) -> Threads:
    """Read both threads. The received set is read before the executed set, so the backlog is never understated."""
    if witness.is_witness(session):
        return _on_witness(session, witness.STATUS, within)
    return _execute_and_read(session, within=within)


def _on_witness(session: Session, verb: str, within: float) -> Threads:
    """Run a statement on a witness, which counts as having applied all that it has received."""
    state = witness.as_state(session.name, witness.execute(session, verb, within=within))
    seen = state.receiver or Receiver(OFF)
    return Threads(
        server_uuid=state.server_uuid,
        configured=state.receiver is not None,
        receiver=seen.state,
        applier=ON,
        auto_position=True,
        retrieved=state.executed,
        executed=state.executed,
        receiver_error=seen.error_number,
        receiver_message=seen.error,
        applier_error=0,
        applier_message="",
        source_uuid=seen.source_uuid,
        queueing=seen.queueing,
    )


def _execute_and_read(session: Session, *statements: Statement, within: float, secret: bool = False) -> Threads:
    """Execute the statements, then read both threads, in one batch."""
    channel, (after,) = session.batch([*statements, *_READ], within=within, secret=secret)[-2:]
    row = channel[0] if channel else {}
    receiver = str(row.get("receiver") or OFF)
    return Threads(
        server_uuid=str(after["server_uuid"]).lower(),
        configured=bool(row.get("host")),
        receiver=receiver if receiver in (ON, CONNECTING) else OFF,
        applier=ON if row.get("applier") == "ON" else OFF,
        auto_position=str(row.get("auto_position") or "0") in ("1", "YES", "ON"),
        retrieved=GtidSet.parse(str(row.get("retrieved") or "")),
        executed=GtidSet.parse(str(after["executed"])),
        receiver_error=int(row.get("receiver_error") or 0),
        receiver_message=str(row.get("receiver_message") or ""),
        applier_error=int(row.get("applier_error") or 0),
        applier_message=str(row.get("applier_message") or ""),
        source_uuid=str(row.get("source_uuid") or "").lower(),
        queueing=str(row.get("queueing") or ""),
        begun=str(row.get("begun") or ""),
    )


def wait_transaction_end(session: Session, *, within: float) -> Threads:
    """Wait until the applier is not inside a transaction, or until the timeout. Return the threads' state."""
    return _wait(session, lambda threads: not threads.begun, Deadline(within))


def _wait(session: Session, holds: Callable[[Threads], bool], deadline: Deadline) -> Threads:
    """Poll the threads until the condition holds or the deadline passes. Return their last state."""
    return deadline.wait_until(lambda: read_threads(session, within=deadline.for_polling), POLL_EVERY, holds)


def _until(
    session: Session, holds: Callable[[Threads], bool], deadline: Deadline, code: str, message: str, next_step: str
) -> Threads:
    """Poll the threads until the condition holds.

    :raises HaError: ``code``, if the deadline passes first.
    """
    threads = _wait(session, holds, deadline)
    if holds(threads):
        return threads
    raise _threads_error(session, threads, code, f"{message} within {deadline.within:g} s", next_step)


def _threads_error(session: Session, threads: Threads, code: str, message: str, next_step: str) -> HaError:
    return HaError(
        code,
        f"{session.name}: {message}",
        evidence={
            "member": session.name,
            "receiver": threads.receiver,
            "receiver_error": threads.receiver_message,
            "applier": threads.applier,
            "applier_error": threads.applier_message,
            "unapplied": str(threads.unapplied),
        },
        next_step=next_step,
    )


def stop_receiver(session: Session, *, within: float) -> Threads:
    """Stop the receiver, even one that is only connecting, and verify that it is off.

    :returns: the threads as read after the receiver was seen OFF. From then on ``retrieved`` cannot grow.
    :raises HaError: ``receiver_still_on``.
    """
    if witness.is_witness(session):
        return _on_witness(session, witness.STOP, within)
    deadline = Deadline(within)
    # Unconditionally: this also stops a receiver that is about to start, and does nothing without a channel.
    try:
        threads = _execute_and_read(session, ("STOP REPLICA IO_THREAD FOR CHANNEL ''", ()), within=deadline.left)
        if threads.receiver == OFF:
            return threads
    except StatementFailed as error:
        if error.errno not in STOP_TIMED_OUT:
            raise
    return _until(
        session,
        lambda seen: seen.receiver == OFF,
        deadline,
        "receiver_still_on",
        "the receiver did not stop",
        "Check the receiver with SHOW REPLICA STATUS on that server. It may still be acknowledging.",
    )


def start_applier(session: Session, *, within: float) -> Threads:
    """Start the applier if it is stopped. It can apply the relay log without a receiver.

    :raises HaError: ``applier_broken`` if it does not start, or stops again at once.
    """
    deadline = Deadline(within)
    threads = read_threads(session, within=deadline.left)
    if threads.configured and threads.applier == OFF:
        session.execute("START REPLICA SQL_THREAD FOR CHANNEL ''", within=deadline.left)
        threads = read_threads(session, within=deadline.left)
    if threads.configured and threads.applier == OFF:
        raise applier_broken(session.name, threads.applier_error, threads.applier_message)
    return threads


def stop_applier(session: Session, *, within: float) -> Threads:
    """Stop the applier, and verify that it is off. The relay logs are kept.

    :raises HaError: ``applier_still_on``.
    """
    deadline = Deadline(within)
    threads = read_threads(session, within=deadline.left)
    if not threads.configured or witness.is_witness(session):
        return threads
    try:
        session.execute("STOP REPLICA SQL_THREAD FOR CHANNEL ''", within=deadline.left)
    except StatementFailed as error:
        if error.errno not in STOP_TIMED_OUT:
            raise
    return _until(
        session,
        lambda seen: seen.applier == OFF,
        deadline,
        "applier_still_on",
        "the applier did not stop",
        "It stops after its current transaction. Run again.",
    )


def applier_broken(name: str, number: int, message: str) -> HaError:
    return HaError(
        "applier_broken",
        f"{name}: the applier stopped: {message or 'without a message'} ({number})",
        evidence={"member": name, "errno": number, "error": message},
        next_step=advise_on_applier(name, number),
    )


def wait_executed(
    session: Session, wanted: Optional[GtidSet] = None, *, within: float, stall: Optional[float] = None
) -> Threads:
    """Wait until ``wanted``, or by default everything received, is executed.

    :param within: the total timeout in seconds; with ``stall``, the timeout of one poll.
    :param stall: the timeout in seconds without progress. There is then no limit while the applier makes progress.
    :raises HaError: ``not_applied``, ``applier_broken``.
    """

    def done(seen: Threads) -> bool:
        if (wanted if wanted is not None else seen.retrieved) <= seen.executed:
            return True
        if seen.applier == OFF:
            raise applier_broken(session.name, seen.applier_error, seen.applier_message)
        return False

    if stall is None:
        return _until(
            session,
            done,
            Deadline(within),
            "not_applied",
            "the applier did not finish",
            "Wait until the replica has caught up, then run again.",
        )
    pace = StallTimer(stall, time.monotonic())
    while True:
        threads = read_threads(session, within=within)
        if done(threads):
            return threads
        pace.note(applying.read_activity(session, within=within), time.monotonic())
        stuck = pace.stuck(time.monotonic())
        if stuck:
            raise _threads_error(session, threads, "not_applied", stuck, "Fix what blocks the applier, then run again.")
        time.sleep(ACTIVITY_POLL_EVERY)


def wait_connected(session: Session, source_uuid: str = "", *, within: float) -> Threads:
    """Wait until the receiver is connected.

    :param source_uuid: if given, the server that it must be connected to.
    :raises HaError: ``receiver_not_connected`` with the receiver's own error.
    """
    return _until(
        session,
        lambda seen: seen.connected and source_uuid in ("", seen.source_uuid),
        Deadline(within),
        "receiver_not_connected",
        "the receiver did not connect",
        _SEE_RECEIVER,
    )


def require_connected(session: Session, *, within: float) -> Threads:
    """Check once that the receiver is connected.

    :raises HaError: ``receiver_not_connected`` with the receiver's own error.
    """
    threads = read_threads(session, within=within)
    if not threads.connected:
        raise _threads_error(session, threads, "receiver_not_connected", "the receiver is not connected", _SEE_RECEIVER)
    return threads


_SEE_RECEIVER = "See the receiver's error in the evidence: account, password, TLS, network, or purged transactions."


def _clause(options: dict[str, Any]) -> tuple[str, tuple[Any, ...]]:
    return ", ".join(f"{name} = %s" for name in options), tuple(options.values())


def receiver_options(
    target: Member, user: str, password: str, *, ca: str, connect_retry: int, heartbeat_period: float
) -> dict[str, Any]:
    """Return the receiver-only options. Without a CA the connection is encrypted but not verified."""
    return {
        "SOURCE_HOST": target.host,
        "SOURCE_PORT": target.replication_port,
        "SOURCE_USER": user,
        "SOURCE_PASSWORD": password,
        "SOURCE_CONNECT_RETRY": connect_retry,
        "SOURCE_RETRY_COUNT": RETRY_FOREVER,
        "SOURCE_HEARTBEAT_PERIOD": heartbeat_period,
        "SOURCE_SSL": 1,
        "SOURCE_SSL_CA": ca,
        "SOURCE_SSL_VERIFY_SERVER_CERT": 1 if ca else 0,
    }


def repoint(
    session: Session,
    state: ServerState,
    target: Member,
    user: str,
    password: str,
    *,
    ca: str = DEFAULT_CA,
    connect_retry: int = 1,
    heartbeat_period: float = 0.5,
    acknowledge: Optional[bool] = None,
    still_locked: Callable[[], None] = lambda: None,
    errant: Callable[[GtidSet], GtidSet] = lambda received: EMPTY,
    within: float,
    stall: Optional[float] = None,
) -> Threads:
    """Re-point the replica to ``target`` and start both threads. Use ``wait_connected`` to wait for the connection.

    :param state: the observed state. The server must still be the same one, and still be read-only.
    :param acknowledge: enable or disable replica-side semi-sync while the receiver is stopped, so that it takes effect
        at the start. ``None`` leaves it unchanged.
    :param still_locked: called after a potentially long wait; raises if the run must stop.
    :param errant: returns the replica's GTIDs that the target lacks. It is called once the receiver is stopped, because
        the old source may send more until then. A replica that has any is stopped.
    :param stall: as in ``wait_executed``, if everything must be applied first. ``within`` restarts after that wait.
    :raises HaError: ``another_server``, ``server_is_writable``, ``receiver_still_on``, ``applier_broken``,
        ``not_applied``, ``relay_log_lost``, ``errant_transactions``.
    """
    deadline = Deadline(within)
    close_if_half_open(session, state, within=deadline.left)
    require_same_read_only_server(session, state.server_uuid, within=deadline.left)
    before = stop_receiver(session, within=deadline.left)
    errant_gtids = errant(before.retrieved | before.executed)
    if errant_gtids:
        stop_errant_replica(session, state, within=deadline.left)
        raise HaError(
            "errant_transactions",
            f"replication stopped on {session.name}: it has errant GTIDs {errant_gtids}, which {target.name} lacks",
            evidence={"member": session.name, "gtids": str(errant_gtids)},
            next_step=f"Run: {rejoin_command(session.name)}",
        )
    options = receiver_options(
        target, user, password, ca=ca, connect_retry=connect_retry, heartbeat_period=heartbeat_period
    )
    if before.configured and before.auto_position:
        # The applier must run while the source is changed: with both threads stopped the relay logs would be deleted.
        if before.applier == OFF:
            start_applier(session, within=deadline.left)
    else:
        if before.configured:
            # The channel uses file and position: apply everything first. Only then may the relay logs be deleted.
            start_applier(session, within=deadline.left)
            before = wait_executed(session, within=deadline.left, stall=stall)
            deadline = deadline if stall is None else Deadline(within)
            still_locked()
            session.execute("STOP REPLICA SQL_THREAD FOR CHANNEL ''", within=deadline.left)
            before = read_threads(session, within=deadline.left)
            if before.unapplied or before.applier != OFF:
                raise _relay_log_lost(session.name, before, "would be discarded")
        options["SOURCE_AUTO_POSITION"] = 1
    clause, values = _clause(options)
    change = f"CHANGE REPLICATION SOURCE TO {clause} FOR CHANNEL ''", values
    after = _execute_and_read(session, change, within=deadline.left, secret=True)
    if before.retrieved - (after.retrieved | after.executed):
        # The applier stopped by itself between the check and the change. The primary still has everything, but this
        # must be reported.
        raise _relay_log_lost(session.name, before, "was discarded")
    setting = [] if acknowledge is None else [semi_sync.acknowledge_statement(session, acknowledge, within=within)]
    return _execute_and_read(session, *setting, (_START, ()), within=deadline.left)


def stop_errant_replica(session: Session, state: ServerState, *, within: float) -> None:
    """Stop a replica that has errant transactions. A delayed one must not apply them, so that it needs no clone."""
    deadline = Deadline(within)
    stop_receiver(session, within=deadline.left)
    if state.applier and state.applier.delay:
        stop_applier(session, within=deadline.left)


def set_delay(session: Session, seconds: int, *, within: float) -> None:
    """Change SOURCE_DELAY. Use it only on a server that does not acknowledge, or to remove the delay.

    :raises HaError: ``applier_still_on``, ``receiver_not_connected``, ``relay_log_lost``, ``applier_broken``.
    """
    deadline = Deadline(within)
    before = stop_applier(session, within=deadline.left)
    if before.receiver == OFF:
        start_applier(session, within=deadline.left)
        why = "the receiver is stopped, so changing the delay would delete the relay logs"
        raise _threads_error(session, before, "receiver_not_connected", why, _SEE_RECEIVER)
    session.execute("CHANGE REPLICATION SOURCE TO SOURCE_DELAY = %s FOR CHANNEL ''", (seconds,), within=deadline.left)
    after = start_applier(session, within=deadline.left)
    if before.retrieved - (after.retrieved | after.executed):
        raise _relay_log_lost(session.name, before, "was discarded")


def discard_relay_logs(session: Session, *, within: float) -> None:
    """Delete the unapplied relay logs of a stopped replica, keeping its source and its delay.

    Use it only on a server that is not a registered semi-sync replica, after its errant transactions are archived; or
    on unreadable relay logs that are saved, and that the primary can send again.

    :raises HaError: ``situation_changed`` if a thread is running, because MySQL then keeps the relay logs.
    """
    deadline = Deadline(within)
    session.execute("CHANGE REPLICATION SOURCE TO SOURCE_AUTO_POSITION = 1 FOR CHANNEL ''", within=deadline.left)
    after = read_threads(session, within=deadline.left)
    if after.unapplied:
        raise _threads_error(session, after, "situation_changed", "the relay logs were not deleted", "Run again.")


def close_if_half_open(session: Session, state: ServerState, *, within: float) -> None:
    """Set super_read_only on a future replica that was observed with only read_only, and still is so.

    A run leaves that state if it is killed while it opens a primary. No application can have written since.
    """
    if not state.read_only or state.super_read_only:
        return
    seen = session.one("SELECT @@GLOBAL.server_uuid AS server_uuid, @@GLOBAL.read_only AS read_only", within=within)
    if str(seen["server_uuid"]).lower() == state.server_uuid and int(seen["read_only"]):
        session.execute("SET GLOBAL super_read_only = ON", within=within)


def require_same_read_only_server(session: Session, server_uuid: str, *, within: float) -> None:
    """Check that the server is the observed one and is read-only. A writable server must not become a replica.

    :raises HaError: ``another_server``, ``server_is_writable``.
    """
    if witness.is_witness(session):
        seen: dict[str, Any] = {"server_uuid": read_threads(session, within=within).server_uuid, "super_read_only": 1}
    else:
        seen = session.one(
            f"SELECT @@GLOBAL.server_uuid AS server_uuid, {SUPER_READ_ONLY} AS super_read_only", within=within
        )
    if str(seen["server_uuid"]).lower() != server_uuid:
        raise HaError(
            "another_server",
            f"{session.name}: the server_uuid has changed since the server was checked",
            evidence={"member": session.name, "expected": server_uuid, "seen": seen["server_uuid"]},
            next_step="Run again.",
        )
    if not int(seen["super_read_only"]):
        raise HaError(
            "server_is_writable",
            f"cannot make {session.name} a replica: it is writable",
            evidence={"member": session.name, "super_read_only": "OFF"},
            next_step="Confirm that it is not the primary, fence it (SET GLOBAL super_read_only=ON), then run again.",
        )


def start(session: Session, *, within: float) -> None:
    """Start both threads. A thread that is already running is unaffected."""
    if witness.is_witness(session):
        _on_witness(session, witness.START, within)
    else:
        session.execute(_START, within=within)


def _relay_log_lost(name: str, threads: Threads, what: str) -> HaError:
    return HaError(
        "relay_log_lost",
        f"{name}: an unapplied relay log {what}: {threads.unapplied}",
        evidence={"member": name, "unapplied": str(threads.unapplied), "applier_error": threads.applier_message},
        next_step="Fix the applier's error and let it apply the transactions. The source still has them.",
    )
