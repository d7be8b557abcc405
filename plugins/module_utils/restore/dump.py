# SPDX-License-Identifier: BSD-2-Clause
"""Load a logical backup into an empty server and verify each table against the backup manifest."""

from __future__ import annotations

import contextlib
import os
import shutil
import subprocess
from typing import Iterable, NamedTuple, Sequence

from ..backup.full import table_checksums
from ..backup.full.dump_accounts_and_programs import ACCOUNTS, PROGRAMS, TABLESPACES
from ..backup.full.logical import DUMP
from ..backup.manifest import MYSQLDUMP, File, Manifest, Table
from ..backup.programs import find
from ..backup.scratch_mysqld import ScratchMysqld
from ..errors import HaError
from ..server.executed import executed
from . import clients
from .backup_files import BackupFiles, plain_name

_VIEW = "-schema-view.sql"
_METADATA = f"{DUMP}/metadata"
_TABLE_SCAN_TIMEOUT = 86_400.0
"""Timeout in seconds for a statement that reads a whole table."""
_MAX_LISTED = 5
ZONES = "/usr/share/zoneinfo"


class LoadResult(NamedTuple):
    """Non-fatal problems found while loading a dump.

    :param accounts_failed: number of failed account statements. A missing authentication plugin on this host must not
        block access to the data.
    :param inexact: tables with the right row count in which some values differ from the source.
    """

    accounts_failed: int = 0
    inexact: tuple[str, ...] = ()


def load(
    full: Manifest, backup: BackupFiles, only: Sequence[File], server: ScratchMysqld, work_dir: str, *, within: float
) -> LoadResult:
    """Load a dump with its stored programs, accounts and GTID set.

    :param only: the files of selected tables; empty to load everything.
    :param server: started without grant tables, because views need their definers and grants need their tables.
    :param place: a directory that does not exist yet, for the files that myloader reads.
    :raises HaError: ``restore_program_failed``, ``copy_incomplete``.
    """
    named = {plain_name(file.path): file for file in only or full.files}
    mysql = clients.mysql_command(server.socket)

    def execute(name: str) -> None:
        if name in named:
            clients.feed(mysql, backup.pieces(named[name]))

    _load_time_zones(mysql)
    execute(TABLESPACES)
    if full.method == MYSQLDUMP:
        backup.on_progress("loading the dump")
        execute(f"{DUMP}.sql")
    else:
        tables = [file for name, file in named.items() if name.startswith(f"{DUMP}/") and not name.endswith(_VIEW)]
        _myloader(backup, tables, server, work_dir)
        execute(PROGRAMS)
        # Views come last because they may call stored functions.
        views = [file for name, file in named.items() if name.endswith(_VIEW)]
        if views:
            _myloader(backup, [named[_METADATA], *views], server, work_dir)
    with contextlib.ExitStack() as stack:
        opened = (contextlib.closing(server.session(start_within=within)) for _each in range(backup.threads))
        sessions = [stack.enter_context(each) for each in opened]
        if not executed(sessions[0], within=within):
            sessions[0].execute("SET GLOBAL gtid_purged = %s", (str(full.gtids),), within=within)
        sessions[0].execute("FLUSH LOCAL PRIVILEGES", within=within)
        found = table_checksums.tables(
            sessions,
            checksums=any(table.checksum for table in full.tables),
            within=within,
            table_within=_TABLE_SCAN_TIMEOUT,
            on_progress=lambda done, total: backup.on_progress(f"verifying the loaded dump: {done} of {total} tables"),
        )
    expected = [each for each in full.tables if not only or f"{DUMP}/{each.schema}.{each.table}-schema.sql" in named]
    different = find_inexact_tables(expected, found)
    errors = clients.feed([*mysql, "--force"], backup.pieces(named[ACCOUNTS]), may_fail=True)
    return LoadResult(sum(line.startswith("ERROR ") for line in errors), different)


def _load_time_zones(mysql: Sequence[str]) -> None:
    """Load this host's time zone tables, which a dump does not include.

    Without them the server rejects every scheduled event and transaction whose session used a named time zone, even
    UTC. If this host has no time zone data, everything else still loads.
    """
    program = find("mysql_tzinfo_to_sql")
    if program and os.path.isdir(ZONES):
        with clients.running([program, ZONES], out=subprocess.PIPE) as reader:
            clients.feed([*mysql, "--database=mysql"], reader.process.stdout or (), may_fail=True)


def _myloader(backup: BackupFiles, files: Sequence[File], server: ScratchMysqld, work_dir: str) -> None:
    backup.unpack(files, work_dir)
    backup.on_progress("loading the dump")
    options = os.path.join(work_dir, "myloader.cnf")
    with open(options, "w", encoding="utf-8") as file:
        file.write("[client]\nhost=localhost\n[myloader]\nhost=localhost\n")
    login = [f"--defaults-file={options}", "--host=localhost", f"--socket={server.socket}", "--user=root"]
    clients.feed(
        [find("myloader"), *login, f"--threads={backup.threads}", f"--directory={os.path.join(work_dir, DUMP)}"]
    )
    shutil.rmtree(work_dir)


def find_inexact_tables(expected: Sequence[Table], found: Iterable[Table]) -> tuple[str, ...]:
    """Return the tables in which some value differs from the source.

    :raises HaError: ``copy_incomplete``: tables or rows are missing.
    """
    loaded = {(each.schema, each.table): each for each in found}
    pairs = [(f"{each.schema}.{each.table}", each, loaded.get((each.schema, each.table))) for each in expected]
    incomplete = [name for name, was, now in pairs if now is None or now.rows != was.rows]
    if incomplete:
        raise HaError(
            "copy_incomplete",
            f"after loading the dump, {len(incomplete)} tables are missing or have the wrong row count:"
            f" {', '.join(incomplete[:_MAX_LISTED])}",
            evidence={"tables": incomplete[:100]},
            next_step="Choose another full backup (mysql_ha_restore_backup), and report this error with its evidence.",
        )
    return tuple(name for name, was, now in pairs if now != was)
