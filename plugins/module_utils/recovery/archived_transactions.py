# SPDX-License-Identifier: BSD-2-Clause
"""Before a forced promotion, bring the future primary the transactions that only a backup host has archived."""

from __future__ import annotations

import base64
import contextlib
import dataclasses
import itertools
import os
import subprocess
from typing import Any, Iterable, Iterator, Optional

from ..backup import file_codec, programs
from ..backup.coverage import ArchivedBinlog
from ..backup.repository import Repository
from ..binlog.events import MAGIC
from ..binlog.files import membership
from ..binlog.transaction_scanner import ScannedTransaction, TransactionScanner
from ..coerce import utc
from ..errors import HaError
from ..gtid import GtidSet
from ..housekeeping import config as local_server
from ..replication import repoint
from ..restore import clients, wait_for_archiver
from ..restore.relay_logs import binlog_paths
from ..restore.target import committed_at
from ..server.executed import read_executed

PART_SIZE = 16 << 20
"""Bytes that pass through the Ansible controller at a time. A larger transaction is not divided."""
_BATCH = 256
_WITHIN, _APPLIER_STOPS_WITHIN = 15.0, 90.0
_SKIP = "Nothing was promoted. Fix that, or do without these transactions: add -e mysql_ha_use_archives=false."


@dataclasses.dataclass(frozen=True)
class Part:
    """Some archived transactions. ``gtid``: the last of them. ``binlog``: their events. ``more``: others follow."""

    transactions: int = 0
    gtid: str = ""
    committed_at: str = ""
    binlog: bytes = b""
    more: bool = False

    def as_result(self) -> dict[str, Any]:
        fields = {name: value for name, value in vars(self).items() if name != "binlog"}
        return {**fields, "data": base64.b64encode(self.binlog).decode()}


def read(repository: Repository, key: Optional[bytes], held: GtidSet, *, preview: bool) -> Part:
    """Return the next archived transactions after ``held``. A ``preview`` describes all of them, without their data."""
    contents = wait_for_archiver.read(repository)
    missing, files = ArchivedBinlog(contents).beyond(held)
    found = Part()
    for file, path in zip(files, binlog_paths(repository, files, contents.status)):
        scanner, is_open = TransactionScanner(), file.entry is None
        first, last, count = None, None, 0
        for last in _following(
            scanner, file_codec.read_chunks(path, key, unfinished=is_open), held, missing - file.without
        ):
            first, count = first or last, count + 1
            if not preview and last.offset + last.length - first.offset >= PART_SIZE:
                break
        if first and last:
            event = scanner.event(last.data)
            found = Part(found.transactions + count, str(event.gtid), utc(committed_at(event) / 1e6))
            if not preview:
                data = _between(
                    file_codec.read_chunks(path, key, unfinished=is_open), first.offset, last.offset + last.length
                )
                return dataclasses.replace(
                    found, binlog=b"".join((MAGIC, scanner.form_event, *data)), more=count < len(missing)
                )
        held |= (file.entry.gtids - file.without) if file.entry else missing
    return found


def _following(
    scanner: TransactionScanner, chunks: Iterable[bytes], held: GtidSet, wanted: GtidSet
) -> Iterator[ScannedTransaction]:
    """Yield the wanted transactions that follow the held ones. Most of a file is held, and is not decoded."""
    is_held, is_wanted, scanned = membership(held), membership(wanted), scanner.read(chunks)
    while batch := list(itertools.islice(scanned, _BATCH)):
        if is_held(scanner.event(batch[-1].data).gtid):
            continue
        for each in batch:
            if not is_held(gtid := scanner.event(each.data).gtid):
                if not is_wanted(gtid):
                    return
                yield each


def _between(chunks: Iterable[bytes], start: int, end: int) -> Iterator[bytes]:
    offset = 0
    for chunk in chunks:
        yield chunk[max(start - offset, 0) : end - offset]
        offset += len(chunk)
        if offset >= end:
            return


def apply(data: str, held: GtidSet) -> GtidSet:
    """Apply a part on this host's server, which must have exactly ``held``. Return its GTID set afterwards.

    :raises HaError: ``archive_not_applied``.
    """
    config, mysqlbinlog = local_server.load(), programs.find("mysqlbinlog")
    if config is None or not mysqlbinlog:
        raise _not_applied("this host has no deployed server, or no mysqlbinlog")
    with contextlib.closing(config.connect_as_root()) as session:
        seen = session.one("SELECT @@GLOBAL.read_only AS read_only, CURRENT_USER() AS account", within=_WITHIN)
        # Where root has a password, the session uses another account.
        mysql = [*clients.mysql_command(config.socket), f"--user={seen['account'].rpartition('@')[0]}"]
        if not seen["read_only"] or read_executed(session, within=_WITHIN) != held:
            raise _not_applied("the server is writable, or its transactions have changed")
        # It may own the GTID of a transaction that it has received in part.
        repoint.stop_applier(session, within=_APPLIER_STOPS_WITHIN)
        session.execute("SET GLOBAL super_read_only = OFF", within=_WITHIN)
        try:
            replay(mysqlbinlog, base64.b64decode(data), mysql)
        except HaError as error:
            raise _not_applied(error.message) from error
        finally:
            session.execute("SET GLOBAL super_read_only = ON", within=_WITHIN)
        executed = read_executed(session, within=_WITHIN)
    if executed == held:
        raise _not_applied("the server has committed none of them")
    return executed


def replay(mysqlbinlog: str, binlog: bytes, mysql: list[str]) -> None:
    """Apply the binlog with these two programs.

    :raises HaError: ``restore_program_failed``.
    """
    with open(os.memfd_create("binlog"), "w+b") as file:  # the rows must not reach a disk in clear text
        file.write(binlog)
        file.seek(0)
        command = [mysqlbinlog, "--no-defaults", "--verify-binlog-checksum", "-"]
        with clients.running(command, file, subprocess.PIPE) as reader:
            clients.feed(mysql, _without_event_headers(reader.process.stdout or ()))
            reader.process.wait()
            reader.check()


def _without_event_headers(lines: Iterable[bytes]) -> Iterator[bytes]:
    """Drop the comments that mysqlbinlog prints between statements, and keep those within one, such as a routine.

    The client of MySQL 8 sends each as a statement, and the server refuses that during ``CREATE TABLE ... SELECT``.
    """
    after_statement = in_header = False
    for line in lines:
        in_header = line.startswith(b"#") if in_header else after_statement and line.startswith(b"# at ")
        after_statement = line.endswith(b"/*!*/;\n")
        if not in_header:
            yield line


def _not_applied(why: str) -> HaError:
    return HaError("archive_not_applied", f"cannot apply the archived transactions: {why}", next_step=_SKIP)
