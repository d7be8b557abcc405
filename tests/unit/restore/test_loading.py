# SPDX-License-Identifier: GPL-3.0-or-later
"""Loading a full backup: damage is reported, and no client program hangs."""

from __future__ import annotations

import hashlib

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.manifest import File, Table
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore import clients, dump, run
from ansible_collections.lossless.mysql_ha.plugins.module_utils.restore.backup_files import BackupFiles


@pytest.mark.parametrize("there", [b"rowz", b"row", None])
def test_file_that_does_not_match_the_manifest_is_reported(tmp_path, there):
    backup, path = BackupFiles(str(tmp_path), None, 2, lambda _line: None), tmp_path / "dump.sql.zst"
    files = [File(path.name, 4, hashlib.sha256(b"rows").hexdigest())]
    path.write_bytes(b"rows")
    backup.check(files)
    path.unlink()
    if there:
        path.write_bytes(there)
    with pytest.raises(HaError) as caught:
        backup.check(files)
    assert (caught.value.code, caught.value.evidence["file"]) == ("stored_damaged", str(path))


@pytest.mark.timeout(60)
def test_client_is_stopped_when_its_input_cannot_be_read():
    def pieces():
        yield b"SELECT 1;"
        raise HaError("stored_key_wrong", "another key")

    with pytest.raises(HaError, match="another key"):
        clients.feed(["cat"], pieces())


def test_failed_client_reports_its_stderr():
    with pytest.raises(HaError, match=r"sh failed \(3\): no room"):
        clients.feed(["sh", "-c", "echo no room >&2; exit 3"], [bytes(1 << 20)] * 4)


def test_loaded_tables_are_verified_against_the_manifest():
    was = [Table("shop", "orders", 2, "ab")]
    assert not dump.find_inexact_tables(was, was)
    rounded = dump.find_inexact_tables(was, [Table("shop", "orders", 2, "cd")])
    assert run.Report(True, {"restored": {"inexact": rounded}}).warnings[0].startswith("shop.orders: ")
    for now in ([], [Table("shop", "orders", 1, "cd")]):
        with pytest.raises(HaError, match=r"shop\.orders"):
            dump.find_inexact_tables(was, now)


def test_dump_gets_the_time_zones_of_the_host_if_available(tmp_path, monkeypatch):
    monkeypatch.setattr(dump, "find", lambda _name: "/bin/echo")
    loaded = tmp_path / "loaded"
    client = ["sh", "-c", f"cat >{loaded}"]
    monkeypatch.setattr(dump, "ZONES", str(tmp_path / "none"))
    dump._load_time_zones(client)
    assert not loaded.exists()
    monkeypatch.setattr(dump, "ZONES", str(tmp_path))
    dump._load_time_zones(client)
    assert loaded.read_text() == f"{tmp_path}\n"
