# SPDX-License-Identifier: BSD-2-Clause
"""XA transactions in a restore: prepare again those that a dump lacks, and keep both halves of each together."""

from __future__ import annotations

import functools
import itertools
import json
from typing import Any, Iterable, Iterator, Mapping, NamedTuple, Sequence

from ..backup import file_codec, prepared_xa
from ..backup.manifest import PHYSICAL, File, Manifest
from ..backup.packing import plain_name
from ..backup.prepared_xa import ArchiveSearch, Prepares, listed
from ..binlog import xa
from ..binlog.files import membership
from ..errors import HaError
from ..gtid import GtidSet
from .backup_files import BackupFiles

_UNRECORDED_SEARCH = 64 << 20
"""Bytes of binlog before a dump without a record that are searched for transactions that stay prepared."""
OTHER_BACKUP = "Restore from a backup taken by clone, or from one taken after that commit (mysql_ha_restore_backup)"


class PreparedAtBackup(NamedTuple):
    """The transactions to prepare between loading a dump and replaying the binlog.

    :param stored: the backup's script, if it has one.
    :param archived: those that only the archived binlog has.
    :param rolled_back: XIDs whose rows are unknown and not needed, because the replay rolls them back.
    :param missing: XIDs whose rows are unknown, and that are still prepared at the target.
    """

    stored: Sequence[File] = ()
    archived: Sequence[Prepares] = ()
    rolled_back: Sequence[str] = ()
    missing: Sequence[str] = ()

    @property
    def has_script(self) -> bool:
        return bool(self.stored or self.archived or self.rolled_back)

    def script(self, backup: BackupFiles) -> Iterator[bytes]:
        yield from itertools.chain.from_iterable(map(backup.pieces, self.stored))
        yield from prepared_xa.script(self.archived)
        yield from map(xa.empty_as_sql, self.rolled_back)


def prepared_at_backup(
    full: Manifest, backup: BackupFiles, archive: ArchiveSearch, relay_files: Sequence[str], replayed: GtidSet
) -> PreparedAtBackup:
    """Find the transactions that were prepared at a dump's snapshot. A physical backup contains them.

    :raises HaError: ``xa_prepare_missing``; see also ``BackupFiles`` and ``ArchiveSearch``.
    """
    if full.method in PHYSICAL:
        return PreparedAtBackup()
    records, scripts = (
        [file for file in full.files if plain_name(file.path) == name]
        for name in (prepared_xa.RECORD, prepared_xa.SCRIPT)
    )
    backup.check([*records, *scripts])
    needed: set[str] = set()
    if records:
        record = json.loads(b"".join(backup.pieces(records[0])))
        needed = set(record["prepared"]) - set(record["stored"])
        if not needed:
            return PreparedAtBackup(scripts)
    ends = {half.xid: half for half, first in _second_halves(_halves(relay_files, replayed)) if half is first}
    needed.update(ends)
    found = archive.prepared_at(full.gtids, needed, at_least=0 if records else _UNRECORDED_SEARCH)
    unknown = needed - prepared_xa.xids_of(found)
    committed = [half for half in ends.values() if half.xid in unknown and half.what == xa.COMMIT]
    if committed:
        first = committed[0]
        raise HaError(
            "xa_prepare_missing",
            f"{full.name} cannot be rolled forward past {first.gtid}, which commits the XA transaction {first.xid}."
            " It was prepared before the dump, and its rows are neither in the dump nor in the archived binlog",
            evidence={"backup": full.name, "gtid": str(first.gtid), "xids": [half.xid for half in committed]},
            next_step=f"{OTHER_BACKUP}. This dump can be restored up to mysql_ha_restore_before={first.gtid}.",
        )
    return PreparedAtBackup((), found, sorted(unknown & set(ends)), sorted(unknown - set(ends)))


def check_skipped(relay_files: Sequence[str], replayed: GtidSet, without: GtidSet) -> None:
    """Refuse to skip one half of an XA transaction: the replay would fail, or wait for that transaction's locks.

    :raises HaError: ``xa_half_skipped``.
    """
    if not without or next(_halves(relay_files, without), None) is None:
        return
    is_skipped = membership(without)
    for second, first in _second_halves(_halves(relay_files, replayed)):
        if first is second and is_skipped(second.gtid):
            raise HaError(
                "xa_half_skipped",
                f"cannot skip {second.gtid}: it is the XA {second.what} of {second.xid}, which was prepared before the"
                " full backup and would stay prepared, with its locks",
                evidence={"xid": second.xid, "gtids": [str(second.gtid)]},
                next_step=f"Remove it from mysql_ha_restore_without, or use mysql_ha_restore_before={second.gtid}."
                " With an older backup (mysql_ha_restore_backup), the whole transaction can be left out.",
            )
        if is_skipped(first.gtid) != is_skipped(second.gtid):
            raise HaError(
                "xa_half_skipped",
                f"cannot skip only one half of the XA transaction {second.xid}: {first.gtid} prepares it, and"
                f" {second.gtid} is its XA {second.what}",
                evidence={"xid": second.xid, "gtids": [str(first.gtid), str(second.gtid)]},
                next_step="To keep the transaction, list neither GTID in mysql_ha_restore_without. To leave out the"
                " whole transaction and lose its rows, list both.",
            )


def _halves(relay_files: Sequence[str], wanted: GtidSet) -> Iterator[xa.Half]:
    """Yield each half once. After a change of source, the relay logs repeat transactions."""
    for path in relay_files:
        numbers: dict[tuple[str, str], list[tuple[int, int]]] = {}
        for half in xa.halves(functools.partial(file_codec.read_chunks, path), membership(wanted)):
            numbers.setdefault((half.gtid.uuid, half.gtid.tag), []).append((half.gtid.number, half.gtid.number))
            yield half
        wanted -= GtidSet(numbers)


def _second_halves(halves: Iterable[xa.Half]) -> Iterator[tuple[xa.Half, xa.Half]]:
    """Yield each XA COMMIT and XA ROLLBACK with the first half seen of its transaction: its XA PREPARE, or itself."""
    pending: dict[str, xa.Half] = {}
    for half in halves:
        if half.what == xa.PREPARE:
            pending[half.xid] = half
        else:
            yield half, pending.pop(half.xid, half)


def warnings(metadata: Mapping[str, Any]) -> Iterator[str]:
    """Yield the warnings about the XA transactions of a restored copy."""
    prepared, missing = metadata.get("prepared_xa"), metadata.get("prepared_xa_missing")
    if prepared:
        yield (
            f"XA transactions are prepared at the target: {listed(prepared)}. Their changes are invisible, and their"
            " locks block writes, DDL and LOCK TABLES. Look up each outcome in the transaction manager's log, then run"
            f" XA COMMIT {prepared[0]} or XA ROLLBACK {prepared[0]}; XA RECOVER CONVERT XID lists the rest"
        )
    if missing:
        yield (
            f"the copy lacks XA transactions that were prepared at the target: {listed(missing)}. Their rows are"
            " neither in the dump nor in the archived binlog; a backup taken by clone has them"
        )
