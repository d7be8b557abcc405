"""Replication faults: applier lag, errors and filters; errant transactions; semi-sync disabled."""

from __future__ import annotations

from lab.errors import LabError
from lab.faults.mysqld import UNIT, main_pid, running_pid
from lab.faults.target import DEFAULT_TABLE, EFFECT_SECONDS, Target
from lab.process import wait_until

APPLIER_UNIT = "lab-applier-lock.service"
RENAMED_SUFFIX = "_lab_away"
ERRANT_SCHEMA = "lab_errant"
SEMI_SYNC_MARK = "/run/lab-semi-sync-off"


def slow_applier(target: Target) -> None:
    if not 1 <= target.percent <= 99:
        raise LabError("slow_applier: --percent must be 1 to 99 (use applier_held to block the applier completely)")
    _hold_applier(target, target.percent)


def applier_held(target: Target) -> None:
    _hold_applier(target, 100)


def _hold_applier(target: Target, percent: int) -> None:
    running_pid(target)
    target.sql("SELECT 1")
    heal_applier(target)
    if percent >= 100:
        statements = "FLUSH TABLES WITH READ LOCK; DO SLEEP(86400);"
    else:
        lock, free = percent / 100, 1 - percent / 100
        statements = f"FLUSH TABLES WITH READ LOCK; DO SLEEP({lock:.2f}); UNLOCK TABLES; DO SLEEP({free:.2f});"
    loop = f"while echo '{statements}'; do :; done | {target.lab.config.mysql_command} --unbuffered"
    target.start_unit(APPLIER_UNIT, "sh", "-c", loop)
    held = (
        "SELECT COUNT(*) FROM performance_schema.metadata_locks "
        "WHERE object_type = 'GLOBAL' AND lock_type = 'SHARED' AND lock_status = 'GRANTED'"
    )
    wait_until(
        lambda: target.sql(held) != "0",
        deadline=EFFECT_SECONDS,
        what=f"lock on {target.host} granted",
        hint=f"check for a long transaction, then: python -m lab exec {target.host} -- journalctl -u {APPLIER_UNIT}",
        every=0.1,
    )


def heal_applier(target: Target) -> None:
    target.stop_unit(APPLIER_UNIT)


def applier_error(target: Target) -> None:
    """Rename a table on the replica, so that the next change to it stops the applier as a missing row would."""
    running_pid(target)
    schema, _dot, table = target.table.partition(".")
    if not table:
        raise LabError(f"--table {target.table}: must be SCHEMA.TABLE, for example {DEFAULT_TABLE}")
    _execute_unlogged(target, f"RENAME TABLE {schema}.{table} TO {schema}.{table}{RENAMED_SUFFIX}")
    failed = "SELECT COUNT(*) FROM performance_schema.replication_applier_status_by_worker WHERE LAST_ERROR_NUMBER > 0"
    wait_until(
        lambda: target.sql(failed) != "0",
        deadline=EFFECT_SECONDS,
        what=f"the applier of {target.host} failing",
        hint=f"check that a client is writing to {target.table}",
        every=0.1,
    )


def heal_applier_error(target: Target) -> None:
    if not target.running or target.run("systemctl", "is-active", UNIT, check=False) != "active":
        return
    pid = main_pid(target)
    try:
        hidden = target.sql(
            "SELECT CONCAT(table_schema, '.', table_name) FROM information_schema.tables"
            f" WHERE RIGHT(table_name, {len(RENAMED_SUFFIX)}) = '{RENAMED_SUFFIX}'"
        ).split()
    except LabError:
        # Healing another fault can end mysqld: an expelled group member is restarted once it reaches its peers.
        if pid and main_pid(target) == pid:
            raise
        return
    for name in hidden:
        _execute_unlogged(target, f"RENAME TABLE {name} TO {name.removesuffix(RENAMED_SUFFIX)}")
    if hidden:
        target.sql("START REPLICA SQL_THREAD")


def _execute_unlogged(target: Target, statement: str) -> None:
    """Execute a statement as root on a read-only server, without writing it to the binlog."""
    target.sql(
        "SET SESSION sql_log_bin = OFF, lock_wait_timeout = 10; SET @was = @@GLOBAL.super_read_only;"
        f" SET GLOBAL super_read_only = OFF; {statement}; SET GLOBAL super_read_only = @was"
    )


def replication_filter(target: Target) -> None:
    """Set a replication filter that ignores the schema of --table, as an operator might do manually."""
    running_pid(target)
    _ignore(target, target.table.partition(".")[0])
    if not _ignored(target):
        raise LabError(f"the filter did not take effect on {target.host}; check that it is a replica")


def heal_replication_filter(target: Target) -> None:
    """Remove the filter. Skipped transactions are not recovered: the replica must be cloned."""
    if not target.running or target.run("systemctl", "is-active", UNIT, check=False) != "active":
        return
    if _ignored(target):
        _ignore(target, "")


def _ignore(target: Target, schema: str) -> None:
    stop, start = ("STOP REPLICA SQL_THREAD;", "START REPLICA SQL_THREAD") if _replicates(target) else ("", "")
    target.sql(f"{stop} CHANGE REPLICATION FILTER REPLICATE_IGNORE_DB = ({schema}); {start}")


def _replicates(target: Target) -> bool:
    return target.sql("SELECT COUNT(*) FROM performance_schema.replication_connection_configuration") != "0"


def _ignored(target: Target) -> str:
    return target.sql(
        "SELECT FILTER_RULE FROM performance_schema.replication_applier_global_filters"
        " WHERE FILTER_NAME = 'REPLICATE_IGNORE_DB' AND FILTER_RULE <> ''"
    )


def errant_transaction(target: Target) -> None:
    """Commit an errant transaction on this server. Only a rejoin removes it."""
    running_pid(target)
    count = f"SELECT COUNT(*) FROM {ERRANT_SCHEMA}.stray"
    target.sql(
        "SET @was = @@GLOBAL.super_read_only; SET GLOBAL super_read_only = OFF;"
        f" CREATE DATABASE IF NOT EXISTS {ERRANT_SCHEMA};"
        f" CREATE TABLE IF NOT EXISTS {ERRANT_SCHEMA}.stray (id INT AUTO_INCREMENT PRIMARY KEY, at DATETIME(6));"
        f" INSERT INTO {ERRANT_SCHEMA}.stray (at) VALUES (NOW(6)); SET GLOBAL super_read_only = @was"
    )
    if target.sql(count) == "0":
        raise LabError(f"cannot create an errant transaction on {target.host}")


def semi_sync_off(target: Target) -> None:
    pid = running_pid(target)
    target.sql("SET GLOBAL rpl_semi_sync_source_enabled = OFF")
    if target.sql("SELECT @@GLOBAL.rpl_semi_sync_source_enabled") != "0":
        raise LabError(f"{target.host} still waits for acknowledgements; heal and try again")
    target.run("sh", "-c", f"echo {pid} >{SEMI_SYNC_MARK}")


def heal_semi_sync_off(target: Target) -> None:
    """Enable semi-sync again if mysqld has not restarted; a new process already uses its option file."""
    if not target.running:
        return
    marked = target.run("sh", "-c", f"cat {SEMI_SYNC_MARK} 2>/dev/null && rm {SEMI_SYNC_MARK}", check=False)
    if marked and marked == str(main_pid(target)):
        target.sql("SET GLOBAL rpl_semi_sync_source_enabled = ON")
