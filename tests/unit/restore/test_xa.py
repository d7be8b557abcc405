# SPDX-License-Identifier: GPL-3.0-or-later
"""XA transactions that span a dump, a gap in the archived binlog, or a skipped transaction."""

from __future__ import annotations

import hashlib
import itertools
import json
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import prepared_xa
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.contents import Contents
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.index import RESET, Closed, Epoch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.manifest import MYDUMPER, File
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import xa as binlog_xa
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import xa
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.backup_files import BackupFiles
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import file_builder
from ansible_collections.lossless.mysql_ha.tests.unit.binlog.file_builder import UUID, query

A, B = "X'61',X'',1", "X'62',X'',1"
FIXTURE = Path(__file__).parents[1] / "binlog" / "fixtures" / "xa.binlog"


def gtids(first: int, last: int) -> GtidSet:
    return GtidSet.parse(f"{UUID}:{first}-{last}") if first <= last else EMPTY


class Archive:
    """Binlog files, each given as words such as ``PREPARE:a``. Transactions are numbered from 1."""

    def __init__(self, directory: Path, *files: str) -> None:
        self.directory = directory
        self.entries: list[Any] = []
        self.paths: list[str] = []
        (directory / "stream" / "e").mkdir(parents=True)
        numbers, last = itertools.count(1), 0
        for text in files:
            log, before = file_builder.Log(), last
            for word in text.split():
                what, name = word.split(":")
                xid, last = f"X'{name.encode().hex()}',X'',1", next(numbers)
                inside = [query(f"XA {what} {xid}")]
                if what == "PREPARE":
                    inside = [query(f"XA START {xid}"), query(f"XA END {xid}"), file_builder.xa_prepare(name)]
                log.begin(last, inside=inside)
                for event in inside:
                    log.put(*event)
            path = directory / "stream" / "e" / f"binlog.{last:06}"
            path.write_bytes(log.data)
            self.paths.append(str(path))
            held = (gtids(1, before), gtids(before + 1, last))
            self.entries.append(Closed("e", path.name, path.name, len(log.data), "", "", *held, 1, 0, 0))
        self.all = gtids(1, last)

    def search(self) -> prepared_xa.ArchiveSearch:
        return prepared_xa.ArchiveSearch(
            Repository(str(self.directory), "c"), Contents("c", tuple(self.entries)), None, 100.0
        )

    def prepares(self, snapshot: int, *xids: str) -> list[int]:
        found = self.search().prepared_at(gtids(1, snapshot), xids)
        return [half.gtid.number for each in found for half in each.halves]

    def restore(self, snapshot: int, record: Any = None) -> xa.PreparedAtBackup:
        files = []
        if record is not None:
            data = json.dumps(record).encode()
            (self.directory / prepared_xa.RECORD).write_bytes(data)
            files.append(File(prepared_xa.RECORD, len(data), hashlib.sha256(data).hexdigest()))
        full: Any = SimpleNamespace(name="dump", method=MYDUMPER, files=files, gtids=gtids(1, snapshot))
        backup = BackupFiles(str(self.directory), None, 1, lambda _line: None)
        return xa.prepared_at_backup(full, backup, self.search(), self.paths, self.all - full.gtids)


def test_halves_of_a_real_binlog_exclude_the_one_phase_commit() -> None:
    found = list(binlog_xa.halves(lambda: [FIXTURE.read_bytes()], lambda _gtid: True))
    assert [half.what for half in found] == ["PREPARE", "COMMIT", "PREPARE", "ROLLBACK", "PREPARE", "COMMIT"]
    assert found[0].xid == found[1].xid == "X'6f6e65',X'6272616e6368',7"


def test_damaged_prepare_is_not_given_a_new_checksum() -> None:
    data = bytearray(FIXTURE.read_bytes())
    first = next(binlog_xa.halves(lambda: [bytes(data)], lambda _gtid: True))
    assert b"".join(binlog_xa.as_sql(lambda: [bytes(data)], [first])).count(b"BINLOG '") == 2
    data[first.offset + first.length // 2] ^= 1
    with pytest.raises(HaError, match="checksum"):
        list(binlog_xa.as_sql(lambda: [bytes(data)], [first]))


def test_search_finds_the_last_use_of_an_xid_before_the_snapshot(tmp_path: Path) -> None:
    archive = Archive(tmp_path, "PREPARE:a PREPARE:b", "COMMIT:a PREPARE:a", "COMMIT:a PREPARE:a")
    assert archive.prepares(4, A, B) == [2, 4]
    assert archive.prepares(5, A, B) == [2]


def test_search_crosses_neither_a_gap_nor_a_reset(tmp_path: Path) -> None:
    archive = Archive(tmp_path, "PREPARE:a", "COMMIT:a PREPARE:a", "PREPARE:b")
    archive.entries[1] = Epoch("f", UUID, "", "gap", 1.0)
    assert archive.prepares(4, A, B) == [4]
    archive.entries[1] = Epoch("f", UUID, "", RESET, 200.0)
    assert archive.prepares(1, A) == [1] and archive.prepares(4, B) == []


def test_dump_without_a_record_gets_its_prepares_from_the_archive(tmp_path: Path) -> None:
    found = Archive(tmp_path, "PREPARE:a PREPARE:b PREPARE:c", "ROLLBACK:c COMMIT:a").restore(4)
    assert prepared_xa.xids_of(found.archived) == {A, B}


def test_missing_prepare_fails_only_a_restore_past_its_commit(tmp_path: Path) -> None:
    archive = Archive(tmp_path, "PREPARE:a PREPARE:b", "ROLLBACK:a", "COMMIT:b")
    del archive.entries[0]
    with pytest.raises(HaError) as caught:
        archive.restore(2)
    assert caught.value.code == "xa_prepare_missing" and f"before={UUID}:4" in caught.value.next_step
    assert "skip" not in caught.value.message + caught.value.next_step
    archive.all = gtids(1, 3)
    assert archive.restore(2, {"prepared": [A, B], "stored": []}) == xa.PreparedAtBackup((), [], [A], [B])


@pytest.mark.parametrize(
    ("skipped", "refused"), [("2", True), ("3", True), ("4", True), ("3-4", False), ("5", False), ("4-5", True)]
)
def test_halves_are_skipped_together(tmp_path: Path, skipped: str, refused: bool) -> None:
    archive = Archive(tmp_path, "PREPARE:a COMMIT:a PREPARE:a", "COMMIT:a PREPARE:a")
    # After a change of source, a file's transactions are in the relay logs twice.
    arguments = ([*archive.paths, archive.paths[1]], gtids(2, 5), GtidSet.parse(f"{UUID}:{skipped}"))
    if refused:
        with pytest.raises(HaError) as caught:
            xa.check_skipped(*arguments)
        assert caught.value.code == "xa_half_skipped"
    else:
        xa.check_skipped(*arguments)


def test_warnings_give_the_statements_that_resolve_a_transaction() -> None:
    assert not list(xa.warnings({}))
    prepared, missing = xa.warnings({"prepared_xa": [A], "prepared_xa_missing": [B]})
    assert f"XA COMMIT {A} or XA ROLLBACK {A}" in prepared and B in missing
