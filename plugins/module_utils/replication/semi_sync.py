# SPDX-License-Identifier: BSD-2-Clause
"""Enabling, disabling and reading source-side and replica-side semi-sync on one server.

With the source side enabled, a commit waits for k acknowledgements before the storage engine commits, with no timeout,
even if no replica is connected. Disabling it returns waiting commits to their clients as if they had been acknowledged,
so that is refused wherever a client's commit could be waiting.
"""

from __future__ import annotations

from ..errors import HaError
from ..server import dialect, witness
from ..server.deadline import Deadline
from ..server.session import Session, Statement, get_dialect
from ..server.settings import DEFERRED_SYNC, MAXIMUM_TIMEOUT_MS

POLL_EVERY = 0.05
_SYNC = "CAST(@@GLOBAL.sync_relay_log AS SIGNED)"
"""IF() of a signed and an unsigned number is a DECIMAL, which SET refuses."""
_STATUS = "SELECT VARIABLE_VALUE AS value FROM performance_schema.global_status WHERE VARIABLE_NAME = %s"


def variable(session: Session, name: str, *, within: float) -> str:
    """Translate a current variable name, such as ``rpl_semi_sync_source_enabled``, to the name this server uses."""
    return get_dialect(session, within=within).semi_sync_variable(name)


def status(session: Session, name: str, *, within: float) -> str:
    """Read a status variable by its current name, such as ``rpl_semi_sync_source_status``; "" if it does not exist."""
    row = session.one(_STATUS, (variable(session, name, within=within),), within=within)
    return str(row.get("value", ""))


# --- the source side -------------------------------------------------------------------------------------------------
def enable_source(session: Session, k: int, *, active_within: float, within: float) -> None:
    """Make every commit wait for k acknowledgements.

    :param active_within: seconds to wait until the server reports semi-sync as active.
    :raises HaError: ``semi_sync_not_active``.
    """
    session.execute(*_enable_statement(session, k, within), within=within)
    _until_active(session, active_within, within)


def enable_source_and_count(session: Session, k: int, *, within: float) -> int:
    """Like ``enable_source`` in one round trip, for a failover. Return the server's count of unacknowledged commits.

    It need not wait for semi-sync to become active: the heartbeat that is committed with the membership record holds
    the resulting state, which the next failover evaluates.
    """
    count = _STATUS, (variable(session, "rpl_semi_sync_source_no_tx", within=within),)
    (row,) = session.batch([_enable_statement(session, k, within), count], within=within)[-1]
    return int(row["value"])


def _enable_statement(session: Session, k: int, within: float) -> Statement:
    """Build the SET statement that configures and enables source-side semi-sync.

    ``enabled`` is set last, because MySQL assigns the variables in statement order.
    """
    values = {
        "rpl_semi_sync_source_wait_for_replica_count": k,
        "rpl_semi_sync_source_timeout": MAXIMUM_TIMEOUT_MS,
        "rpl_semi_sync_source_wait_no_replica": 1,
        "rpl_semi_sync_source_wait_point": "AFTER_SYNC",
        "rpl_semi_sync_source_enabled": 1,
    }
    assignments = ", ".join(f"GLOBAL {variable(session, name, within=within)} = %s" for name in values)
    return f"SET {assignments}", tuple(values.values())


def _until_active(session: Session, active_within: float, within: float) -> None:
    if not Deadline(active_within).wait_until(
        lambda: status(session, "rpl_semi_sync_source_status", within=within) == "ON", POLL_EVERY
    ):
        raise HaError(
            "semi_sync_not_active",
            f"{session.name}: semi-sync is enabled but did not become active",
            evidence={"member": session.name},
            next_step="Check that server's error log, then run again.",
        )


def source_wait_count(session: Session, *, within: float) -> int:
    """Return the number of acknowledgements that a commit waits for, or 0 if source-side semi-sync is disabled."""
    row = session.one(
        f"SELECT @@GLOBAL.{variable(session, 'rpl_semi_sync_source_enabled', within=within)} AS armed,"
        f" @@GLOBAL.{variable(session, 'rpl_semi_sync_source_wait_for_replica_count', within=within)} AS k",
        within=within,
    )
    return int(row["k"]) if int(row["armed"]) else 0


def disable_source(session: Session, *, applier_may_wait: bool = False, within: float) -> None:
    """Disable source-side semi-sync, provided that the server is read-only and no client's commit can be waiting.

    :param applier_may_wait: on a replica, the waiting session is its own applier: no client receives an OK, and it
        would wait forever. Do not set this for a primary that was just demoted, where the waiting commits are clients'.
    :raises HaError: ``commits_wait``.
    """
    row = session.one(
        f"SELECT {dialect.SUPER_READ_ONLY} AS read_only, VARIABLE_VALUE AS waiting,"
        " (SELECT COUNT(*) FROM performance_schema.replication_connection_configuration"
        " WHERE CHANNEL_NAME = '' AND HOST <> '') AS follows"
        " FROM performance_schema.global_status WHERE VARIABLE_NAME = %s",
        (variable(session, "rpl_semi_sync_source_wait_sessions", within=within),),
        within=within,
    )
    waiting = int(row["waiting"])
    clients = waiting and not (applier_may_wait and int(row["follows"]))
    if not int(row["read_only"]) or clients:
        raise HaError(
            "commits_wait",
            f"cannot disable semi-sync on {session.name}: commits are waiting for acknowledgement"
            if clients
            else f"cannot disable semi-sync on {session.name}: it is writable",
            evidence={"member": session.name, **row},
            next_step="Bring its semi-sync replicas back, or kill its application sessions first.",
        )
    name = variable(session, "rpl_semi_sync_source_enabled", within=within)
    session.execute(f"SET GLOBAL {name} = OFF", within=within)


def end_waiting_commits(session: Session, *, within: float) -> None:
    """Disconnect the clients, let their waiting commits complete, and make the server read-only. It stays offline."""
    session.execute("SET GLOBAL offline_mode = ON", within=within)
    name = variable(session, "rpl_semi_sync_source_enabled", within=within)
    session.execute(f"SET GLOBAL {name} = OFF", within=within)
    session.execute("SET GLOBAL super_read_only = ON", within=within)


# --- the replica side ------------------------------------------------------------------------------------------------
def set_acknowledge(session: Session, on: bool, *, within: float) -> None:
    """Enable or disable replica-side semi-sync. It takes effect when the receiver next connects."""
    if witness.is_witness(session):
        witness.execute(session, witness.ACKNOWLEDGE, on=on, within=within)
    else:
        session.execute(*acknowledge_statement(session, on, within=within), within=within)


def acknowledges(session: Session, *, within: float) -> bool:
    """Return whether the running receiver acknowledges."""
    if witness.is_witness(session):
        return witness.read_state(session, within=within).semi_sync.replica_active
    return status(session, "rpl_semi_sync_replica_status", within=within) == "ON"


def defer_relay_log_sync(session: Session, *, within: float) -> None:
    """Let a receiver that does not acknowledge skip the sync of each event, until ``acknowledge_statement``."""
    enabled = variable(session, "rpl_semi_sync_replica_enabled", within=within)
    value = f"IF({_SYNC} = 1 AND NOT @@GLOBAL.{enabled}, {DEFERRED_SYNC}, {_SYNC})"
    session.execute(f"SET GLOBAL sync_relay_log = {value}", within=within)


def acknowledge_statement(session: Session, on: bool, *, within: float) -> Statement:
    """Build the SET statement that enables or disables replica-side semi-sync.

    The statement also undoes ``defer_relay_log_sync``, even that of a run that was killed.
    """
    name = variable(session, "rpl_semi_sync_replica_enabled", within=within)
    sync = f"GLOBAL sync_relay_log = IF({_SYNC} = {DEFERRED_SYNC}, 1, {_SYNC})"
    return f"SET {sync}, GLOBAL {name} = {'ON' if on else 'OFF'}", ()
