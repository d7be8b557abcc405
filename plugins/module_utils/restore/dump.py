# SPDX-License-Identifier: BSD-2-Clause
"""Load a logical backup into an empty server and compare its tables and definitions with what the backup recorded."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import re
import subprocess
from typing import Callable, Collection, Iterable, Iterator, Mapping, NamedTuple, Optional, Sequence

from ..backup import definitions
from ..backup.definitions import SCHEMA, TABLE, TRIGGER, Definition
from ..backup.full import dump_definitions, table_checksums
from ..backup.full.dump_accounts_and_programs import ACCOUNTS, PROGRAMS, TABLESPACES
from ..backup.full.dump_definitions import DEFINITIONS
from ..backup.full.logical import DUMP
from ..backup.manifest import MYSQLDUMP, File, Manifest, Table
from ..backup.packing import plain_name
from ..backup.programs import find
from ..backup.scratch_mysqld import ScratchMysqld
from ..backup.workers import Meter
from ..errors import HaError
from ..server.deadline import StallTimeout
from ..server.dialect import Dialect, version_tuple
from ..server.executed import executed
from ..server.session import Session, StatementFailed
from ..sql_text import identifier
from . import clients, dump_programs, early_dump
from .backup_files import BackupFiles

_VIEW, _SCHEMA, _TABLE = "-schema-view.sql", "-schema-create.sql", "-schema.sql"
_MAX_LISTED = 5
ZONES = "/usr/share/zoneinfo"


class LoadResult(NamedTuple):
    """Non-fatal problems found while loading a dump.

    :param accounts_failed: number of failed account statements. A missing authentication plugin on this host must not
        block access to the data.
    :param inexact: tables with the right row count in which some values differ from the source.
    :param definitions: a sentence for each definition that differs from the source, or may.
    """

    accounts_failed: int = 0
    inexact: tuple[str, ...] = ()
    definitions: tuple[str, ...] = ()


def load(
    full: Manifest, backup: BackupFiles, only: Sequence[File], server: ScratchMysqld, *, within: float
) -> LoadResult:
    """Load a dump with its stored programs, accounts and GTID set.

    :param only: the files of selected tables; empty to load everything.
    :param server: started without grant tables, because views need their definers and grants need their tables.
    :raises HaError: ``restore_program_failed``, ``copy_incomplete``.
    """
    named = {plain_name(file.path): file for file in only or full.files}
    mysql = clients.mysql_command(server.socket)

    expected = [each for each in full.tables if not only or f"{DUMP}/{each.schema}.{each.table}-schema.sql" in named]
    selected = {(each.schema, each.table) for each in expected} if only else None
    _load_time_zones(mysql)
    with contextlib.closing(server.session(start_within=within)) as session:
        dialect = Dialect(version_tuple(session.version))
        meter = Meter(backup.on_progress, "loading the dump", sum(file.size for file in named.values()))
        notes = _Loader(full, backup, named, selected, server, session, within, meter).load()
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
            table_within=StallTimeout(within),
            on_progress=lambda line: backup.on_progress(f"verifying the loaded dump, {line}"),
        )
    different = find_inexact_tables(expected, found)
    script = current_privileges(b"".join(backup.pieces(named[ACCOUNTS])), dialect)
    errors = clients.feed([*mysql, "--force"], [script], may_fail=True)
    return LoadResult(sum(line.startswith("ERROR ") for line in errors), different, tuple(notes))


def current_privileges(script: bytes, dialect: Dialect) -> bytes:
    """Replace SET_USER_ID as an upgrade does. A GRANT with an unknown privilege would grant none of the others."""
    if dialect.set_definer_privilege == "SET_USER_ID":
        return script
    return re.sub(rb"(?m)^(GRANT [A-Z_,]*)\bSET_USER_ID\b", rb"\1SET_ANY_DEFINER,ALLOW_NONEXISTENT_DEFINER", script)


@dataclasses.dataclass(frozen=True)
class _Loader:
    """Loads the definitions and rows of one dump.

    ``named``: the files to load, by plain name. ``selected``: the tables to load with their triggers; None for all
    objects.
    """

    full: Manifest
    backup: BackupFiles
    named: Mapping[str, File]
    selected: Optional[Collection[tuple[str, str]]]
    server: ScratchMysqld
    session: Session
    within: float
    meter: Meter

    def load(self) -> list[str]:
        """Return a sentence for each definition that differs from the source, or may."""
        self._execute(TABLESPACES)
        recorded = self._read(DEFINITIONS)
        if recorded is None:
            return self._load_early_dump()
        expected = self._select(dump_definitions.parse(recorded))
        if self.full.method == MYSQLDUMP:
            self._feed(dump_programs.without_programs(self._pieces(f"{DUMP}.sql"), expected))
        else:
            self._load_files()
            if PROGRAMS in self.named:
                # Not executed, but damage to any file of a backup must be noticed.
                list(self._pieces(PROGRAMS))
        dump_programs.create(self.session, expected, within=self.within)
        for view in (each for each in expected if each.broken):
            # It can be created if only its definer's privileges were missing. If not, the comparison names it.
            with contextlib.suppress(StatementFailed):
                definitions.create(self.session, view, within=self.within)
        return [*find_different_definitions(expected, self._loaded()), *dump_definitions.warnings(expected)]

    def _load_early_dump(self) -> list[str]:
        by_fallback: set[str] = set()

        def corrected(name: str) -> list[bytes]:
            stored = b"".join(self.backup.pieces(self.named[name]))
            text = early_dump.corrected_table(stored)
            if text is None:
                by_fallback.add(name[len(DUMP) + 1 : -len(_TABLE)])
            return [text or stored]

        if self.full.method == MYSQLDUMP:
            self._execute(f"{DUMP}.sql")
        else:
            self._load_files(corrected)
            script, taken_at = self._read(PROGRAMS) or b"", self.full.started_at
            programs = early_dump.programs(script, taken_at, self.session, within=self.within)
            dump_programs.create(self.session, self._select(programs), within=self.within)
            # Views come last because they may call stored functions.
            self._feed(piece for name in self._files(_VIEW) for piece in self._script(name))
        return early_dump.warnings(self._loaded(), by_fallback, by_mysqldump=self.full.method == MYSQLDUMP)

    def _select(self, found: Iterable[Definition]) -> list[Definition]:
        if self.selected is None:
            return list(found)
        schemas = {schema for schema, _table in self.selected}
        return [
            each
            for each in found
            if (each.kind == SCHEMA and each.schema in schemas)
            or (each.kind in (TABLE, TRIGGER) and (each.schema, each.table or each.name) in self.selected)
        ]

    def _loaded(self) -> list[Definition]:
        self.backup.on_progress("verifying the loaded definitions")
        return self._select(definitions.read(self.session, within=self.within))

    def _read(self, name: str) -> Optional[bytes]:
        """Return the content of a file of the backup, also if it is not among ``named``; None if there is none."""
        files = [file for file in self.full.files if plain_name(file.path) == name]
        self.backup.check(files)
        return b"".join(self.backup.pieces(files[0])) if files else None

    def _execute(self, name: str) -> None:
        if name in self.named:
            self._feed(self._pieces(name))

    def _pieces(self, name: str) -> Iterator[bytes]:
        for piece in self.backup.pieces(self.named[name], lambda stored: self.meter.add(len(stored))):
            self.meter.report()
            yield piece

    def _feed(self, pieces: Iterable[bytes]) -> None:
        clients.feed(clients.mysql_command(self.server.socket), pieces)

    def _files(self, suffix: str) -> list[str]:
        return sorted(name for name in self.named if name.startswith(f"{DUMP}/") and name.endswith(suffix))

    def _script(self, name: str, pieces: Optional[Iterable[bytes]] = None) -> Iterator[bytes]:
        """Yield a file of mydumper in a session with known settings. A table's file is named after its schema."""
        yield dump_definitions.HEAD
        if not name.endswith(_SCHEMA):
            yield f"USE {identifier(name[len(DUMP) + 1 :].partition('.')[0])};\n".encode()
        yield from self._pieces(name) if pieces is None else pieces
        yield b"\n"

    def _load_files(self, table_file: Callable[[str], Optional[Iterable[bytes]]] = lambda _name: None) -> None:
        """Load the schemas, tables and rows of mydumper with the mysql client.

        Unlike myloader, it loads the files of every release of mydumper.

        :param table_file: returns what to load instead of a CREATE TABLE file, if anything.
        """
        schemas, tables = self._files(_SCHEMA), self._files(_TABLE)
        rows = set(self._files(".sql")) - {*schemas, *tables, *self._files(_VIEW)}
        self._feed(piece for name in schemas for piece in self._script(name))
        # Concurrent CREATE TABLE statements that are linked by foreign keys can deadlock.
        self._feed(piece for name in tables for piece in self._script(name, table_file(name)))
        largest_first = sorted(rows, key=lambda name: (-self.named[name].size, name))
        mysql = clients.mysql_command(self.server.socket)
        clients.feed_in_parallel(mysql, map(self._script, largest_first), self.backup.threads)


def _load_time_zones(mysql: Sequence[str]) -> None:
    """Load this host's time zone tables, which a dump does not include.

    Without them the server rejects every scheduled event and transaction whose session used a named time zone, even
    UTC. If this host has no time zone data, everything else still loads.
    """
    program = find("mysql_tzinfo_to_sql")
    if program and os.path.isdir(ZONES):
        with clients.running([program, ZONES], out=subprocess.PIPE) as reader:
            clients.feed([*mysql, "--database=mysql"], reader.process.stdout or (), may_fail=True)


def find_different_definitions(expected: Sequence[Definition], found: Sequence[Definition]) -> list[str]:
    """Return a sentence for each object that the loaded dump has in another form than its source."""
    statuses = {each.key: each.status for each in found}
    different = {
        each.key: f"{each.title} has the status {statuses[each.key]} instead of {each.status}"
        for each in expected
        if statuses.get(each.key, each.status) != each.status
    }
    different.update(definitions.differences(expected, found))
    return [f"after loading the dump, {each}; a backup taken by clone is exact" for each in different.values()]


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
