# SPDX-License-Identifier: BSD-2-Clause
"""Apply changed tuning options to the local server without restarting it: ``python3 -m ...replication.tuning``.

The role ``server`` runs this before it replaces the option file, with the new text on standard input.
"""

from __future__ import annotations

import argparse
import contextlib
import os
import sys
from typing import Mapping, Optional, Sequence

from ..errors import HaError
from ..server.executed import wait_executed
from ..server.locks import Locks
from ..server.option_files import parse_option_file
from ..server.pool import Pool
from ..server.session import Login
from ..server.state import ON, Member
from . import repoint

WORKERS, COMPRESSION = "replica_parallel_workers", "binlog_transaction_compression"
ONLINE = (
    WORKERS,
    COMPRESSION,
    "innodb_io_capacity_max",
    "innodb_io_capacity",
    "max_binlog_size",
    "source_verify_checksum",
)
LOCAL = "this server"
_WITHIN, _STALLED_AFTER = 30.0, 60.0
_PERSISTED = "SELECT LOWER(VARIABLE_NAME) AS name FROM performance_schema.persisted_variables"


def online_changes(old: Mapping[str, str], new: Mapping[str, str]) -> dict[str, int]:
    changed = {name: new[name] for name in ONLINE if name in new and new[name] != old.get(name)}
    numbers = {name: {"ON": "1", "OFF": "0"}.get(value.upper(), value) for name, value in changed.items()}
    return {name: int(value) for name, value in numbers.items() if value.isdecimal()}


def tune(pool: Pool, cluster: str, path: str, text: str) -> list[str]:
    """Set the changed options, except those that SET PERSIST overrides, and return what was set.

    If nothing else changes, install the file with its old modification time, by which the role decides on a restart.
    """
    with open(path, encoding="utf-8") as file:
        old, new = parse_option_file(file.read()), parse_option_file(text)
    changes, session = online_changes(old, new), pool.session(LOCAL)
    persisted = {row["name"] for row in session.query(_PERSISTED, within=_WITHIN)}
    wanted = {name: value for name, value in changes.items() if name not in persisted}
    # Twice, because InnoDB keeps each I/O capacity on its side of the other one.
    for name, value in [*wanted.items()] * 2:
        session.execute(f"SET GLOBAL {name} = %s", (value,), within=_WITHIN)
    if WORKERS in wanted or COMPRESSION in wanted:
        _restart_applier(pool, cluster)
    if changes and new == {**old, **{name: new[name] for name in changes}}:
        _replace_keeping_time(path, text)
    return [f"{name} = {value}" for name, value in wanted.items()]


def _restart_applier(pool: Pool, cluster: str) -> None:
    """Restart a running applier. The receiver goes on acknowledging."""
    session = pool.session(LOCAL)
    threads = repoint.read_threads(session, within=_WITHIN)
    if (threads.receiver, threads.applier) != (ON, ON):
        return
    delayed = session.one("SHOW REPLICA STATUS FOR CHANNEL ''", within=_WITHIN)["SQL_Delay"]
    behind = not delayed and not wait_executed(session, str(threads.retrieved), timeout=2, statement=_WITHIN)
    if behind and repoint.read_threads(session, within=_WITHIN).executed == threads.executed:
        # Sit out a long statement first: a failover would have to wait for the lock.
        repoint.wait_executed(session, threads.retrieved, within=_WITHIN, stall=_STALLED_AFTER)
    # Otherwise a failover could change the source while both threads are off, which deletes the relay logs.
    locks = Locks(pool, cluster, within=_WITHIN)
    locks.take([LOCAL], 1, wait=int(_WITHIN))
    try:
        repoint.stop_applier(session, within=_WITHIN)
        repoint.start_applier(session, within=_WITHIN)
    finally:
        locks.release()


def _replace_keeping_time(path: str, text: str) -> None:
    before, temporary = os.stat(path), f"{path}.new"
    with open(temporary, "w", encoding="utf-8") as file:
        file.write(text)
        file.flush()
        os.fchmod(file.fileno(), before.st_mode)
        os.utime(file.fileno(), ns=(before.st_atime_ns, before.st_mtime_ns))
        os.fsync(file.fileno())
    os.replace(temporary, path)


def main(arguments: Optional[Sequence[str]] = None) -> int:
    parser = argparse.ArgumentParser(description="Apply the tuning options on standard input to the local server.")
    parser.add_argument("--config", required=True)
    parser.add_argument("--socket", required=True)
    parser.add_argument("--cluster", required=True)
    options = parser.parse_args(arguments)
    pool = Pool([Member(LOCAL, "localhost")], Login("root", unix_socket=options.socket), connect_within=_WITHIN)
    try:
        with contextlib.closing(pool):
            sys.stdout.write(", ".join(tune(pool, options.cluster, options.config, sys.stdin.read())))
    except (HaError, OSError) as error:
        sys.stderr.write(f"{error}\n")
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
