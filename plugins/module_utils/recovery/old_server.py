# SPDX-License-Identifier: BSD-2-Clause
"""Retire a server of the cluster that a restore replaces: fence it, keep its unarchived binlog, and wipe it."""

from __future__ import annotations

import contextlib
import fcntl
import filecmp
import glob
import json
import os
import shutil
from typing import Iterator, Optional, Sequence

from ..backup import background
from ..binlog.archive import server_uuid
from ..binlog.files import membership
from ..errors import HaError
from ..files import durable_file
from ..gtid import EMPTY, GtidSet
from ..mysql_errors import ER
from ..replication import repoint
from ..server import client_sessions
from ..server.read import read_state
from ..server.session import Session, StatementFailed
from ..services.fault_points import reach
from ..units import format_size
from .local_host import MARKER, WITHIN, LocalHost, inspect
from .model import Checkpoint, HostState
from .salvage.model import Flaw
from .salvage.reader import Found, Reader, announced_gtids
from .summary import without_archiving

_LOCK_WAIT = 3
"""Seconds that a running statement may delay the fence before the sessions are killed."""
_APPLIER_STALL = 60.0
_INNODB_FILES = {
    "innodb_data_home_dir": ("ibdata*", "ibtmp*", "ib_buffer_pool", "#ib_*.dblwr"),
    "innodb_log_group_home_dir": ("#innodb_redo", "ib_logfile*"),
    "innodb_undo_directory": ("undo_[0-9]*", "*.ibu"),
    "innodb_doublewrite_dir": ("#ib_*.dblwr",),
}
"""The files that InnoDB may keep outside the data directory, by the option that names their directory."""


def fence(local: LocalHost) -> HostState:
    """Stop all writes on this server, and return its final state.

    It stays online, because the binlog archiver must still read from it.

    :raises HaError: ``fence_failed``.
    """
    with local.session() as session:
        session.execute(f"SET SESSION lock_wait_timeout = {_LOCK_WAIT}", within=WITHIN)
        if not _set_read_only(session):
            for client in client_sessions.clients(session, within=WITHIN, with_killed=False):
                client_sessions.end(session, client.id, within=WITHIN)
            # A commit that waits for a semi-sync replica blocks the statement, but also every later commit.
            if not _set_read_only(session) and not read_state(session, within=WITHIN).semi_sync.wait_sessions:
                raise HaError(
                    "fence_failed",
                    f"cannot set super_read_only on {local.name}: a statement is still running or rolling back",
                    next_step="Wait until SHOW PROCESSLIST no longer lists it, and run the playbook again.",
                )
    return inspect(local)


def _set_read_only(session: Session) -> bool:
    try:
        session.execute("SET GLOBAL super_read_only = ON", within=WITHIN)
    except StatementFailed as error:
        if error.errno != ER.LOCK_WAIT_TIMEOUT:
            raise
        return False
    return True


def apply_relay_log(local: LocalHost) -> HostState:
    """Apply what this replica has received, so that it is in its binlog and can be archived.

    :raises HaError: ``not_applied``, ``applier_broken``.
    """
    with local.session() as session:
        state = read_state(session, within=WITHIN)
        try:
            if state.applier is not None and state.unapplied:
                repoint.stop_receiver(session, within=WITHIN)
                if state.applier.delay:
                    repoint.set_delay(session, 0, within=WITHIN)
                repoint.start_applier(session, within=WITHIN)
                repoint.wait_executed(session, within=WITHIN, stall=_APPLIER_STALL)
        except HaError as error:
            error.next_step = f"{error.next_step} {without_archiving(local.name)}"
            raise
    return inspect(local)


def wipe(local: LocalHost, checkpoint: Checkpoint, archived: GtidSet, keep_in: str) -> list[str]:
    """Delete the stopped server's data, and return the copies made of log files that may hold unarchived transactions.

    :param archived: the transactions in the repository.
    :param keep_in: the parent directory for the copies.
    :raises HaError: ``server_still_running``, ``disk_space_short``, ``wipe_failed``.
    """
    background.kill_running(local.state_directory, within=WITHIN)
    with _wipe_errors(local.name):
        _require_stopped(local)
        logs = [*local.log_files("log_bin", "binlog"), *local.log_files("relay_log", "relay-bin")]
        unarchived = [] if checkpoint.is_copy else list(_unarchived_files(local, checkpoint, archived))
        kept = keep(local.name, unarchived, checkpoint, keep_in)
        reach("recovery:kept")
        indexes = [local.log_index("log_bin", "binlog"), local.log_index("relay_log", "relay-bin")]
        # The indexes and auto.cnf go last: an interrupted wipe needs them to find the rest.
        last = [*indexes, os.path.join(local.datadir, "auto.cnf")]
        for path in [*logs, *_innodb_files(local), *(each for each in local.entries if each not in last), *last]:
            _remove(path)
        durable_file.make_directory(local.state_directory)
        marker = os.path.join(local.state_directory, MARKER)
        durable_file.replace(marker, json.dumps({"run_id": checkpoint.run_id})).close()
    return kept


@contextlib.contextmanager
def _wipe_errors(name: str) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        raise HaError(
            "wipe_failed",
            f"cannot wipe {name}: {error.filename}: {error.strerror}",
            evidence={"member": name, "errno": error.errno},
            next_step="Repair or replace the disk, or leave the host out with mysql_ha_restore_lost. Then run the"
            " playbook again.",
        ) from error


def _require_stopped(local: LocalHost) -> None:
    """Refuse a data directory that is in use. InnoDB holds a lock on its data files while it runs."""
    with contextlib.suppress(FileNotFoundError), open(os.path.join(local.datadir, "mysql.ibd"), "r+b") as file:
        try:
            fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except (BlockingIOError, PermissionError) as error:
            raise HaError(
                "server_still_running",
                f"cannot wipe {local.name}: a mysqld that its unit did not start is using {local.datadir}",
                evidence={"member": local.name},
                next_step="Stop that mysqld, and run the playbook again.",
            ) from error


def _unarchived_files(local: LocalHost, checkpoint: Checkpoint, archived: GtidSet) -> Iterator[str]:
    """Yield the log files that may hold transactions outside ``archived``.

    A file that cannot be read, such as an encrypted one, counts unless the server was archived while it was fenced.
    """
    was_archived = server_uuid(local.datadir) in checkpoint.archived_servers
    for path, gtids in _logged_gtids(local, archived):
        if (not was_archived) if gtids is None else gtids - archived:
            yield path


def _logged_gtids(local: LocalHost, archived: GtidSet) -> Iterator[tuple[str, Optional[GtidSet]]]:
    """Yield each binlog and relay log file with its GTIDs, or at least an unarchived one; None if unreadable."""
    binlogs = local.log_files("log_bin", "binlog")
    for path, announced in zip(binlogs, announced_gtids(binlogs)):
        yield path, _unarchived_gtids(path, archived) if announced is None else announced
    for paths in local.relay_logs.values():
        yield from ((path, _unarchived_gtids(path, archived)) for path in paths)


def _unarchived_gtids(path: str, archived: GtidSet) -> Optional[GtidSet]:
    """Return the first GTID of a file that is not archived, if any; otherwise None if a part of it is unreadable."""
    is_archived, readable = membership(archived), True
    for item in Reader(lambda gtid: not is_archived(gtid)).read(path):
        if isinstance(item, Found) and not is_archived(item.gtid):
            return item.gtid.as_set()
        if isinstance(item, Flaw) and (not item.gtids or item.gtids - archived):
            readable = False
    return EMPTY if readable else None


def keep(name: str, paths: Sequence[str], checkpoint: Checkpoint, keep_in: str) -> list[str]:
    """Copy log files of this host into the restore's directory below ``keep_in``, and return the copies.

    :raises HaError: ``disk_space_short``, ``wipe_failed``.
    """
    with _wipe_errors(name):
        return _keep(paths, os.path.join(keep_in, f"restore-{checkpoint.run_id}"))


def _keep(paths: Sequence[str], directory: str) -> list[str]:
    """Copy files durably. The originals are deleted only afterwards, so repeating this is harmless."""
    if not paths:
        return []
    durable_file.make_directory(directory)
    copies = {path: os.path.join(directory, os.path.basename(path)) for path in paths}
    new = [path for path, copy in copies.items() if not (os.path.exists(copy) and filecmp.cmp(path, copy, False))]
    needed, free = sum(map(os.path.getsize, new)), shutil.disk_usage(directory).free
    if needed > free:
        raise HaError(
            "disk_space_short",
            f"cannot keep {format_size(needed)} of unarchived binlog in {directory}: {format_size(free)} free",
            evidence={"free": free, "needed": needed},
            next_step="Set server_archive_directory to a larger file system, and run the playbook again.",
        )
    for path in new:
        shutil.copyfile(path, copies[path])
    for copy in copies.values():
        with open(copy, "rb") as file:
            os.fsync(file.fileno())
    durable_file.sync_directory(directory)
    return list(copies.values())


def _innodb_files(local: LocalHost) -> Iterator[str]:
    options = local.options
    for option, patterns in _INNODB_FILES.items():
        if options.get(option):
            directory = glob.escape(os.path.join(local.datadir, options[option]))
            yield from (path for pattern in patterns for path in glob.glob(os.path.join(directory, pattern)))


def _remove(path: str) -> None:
    if os.path.isdir(path) and not os.path.islink(path):
        shutil.rmtree(path)
    else:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(path)
