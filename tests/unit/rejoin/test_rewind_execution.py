# SPDX-License-Identifier: GPL-3.0-or-later
"""Executing a rewind, on a binlog from a killed mysqld."""

from __future__ import annotations

import hashlib
import json
import os
import subprocess
import sys
import types
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.files import BinlogFile
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import union
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import record, rewind, stopped_server
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin.plan import (
    NewPrimary,
    NothingToRewind,
    Rewind,
    plan_rewind,
)
from ansible_collections.lossless.mysql_ha.tests.unit.binlog.samples import UUID, content, whole
from ansible_collections.lossless.mysql_ha.tests.unit.topology.situations import beat, term, uuid

KILLED = whole(content("killed"))
LAST = KILLED[-1]


@pytest.fixture(name="paths")
def paths_(tmp_path: Path) -> stopped_server.ServerPaths:
    """Create a data directory with one binlog file, whose last transaction the new primary lacks."""
    data = tmp_path / "data"
    data.mkdir()
    (data / "binlog.000001").write_bytes(content("killed"))
    (data / "binlog.index").write_text("./binlog.000001\n")
    (data / "auto.cnf").write_text(f"[auto]\nserver-uuid={UUID}\n")
    (data / "ibdata1").write_bytes(b"\0" * 4096)
    return stopped_server.ServerPaths(str(data), str(data / "binlog.index"))


@pytest.fixture(name="archive_settings")
def archive_settings_(tmp_path: Path) -> rewind.ArchiveSettings:
    return rewind.ArchiveSettings("ledger", "db1", str(tmp_path / "archive"), str(tmp_path / "rejoin"))


def successor() -> NewPrimary:
    with BinlogFile.open(str(Path(__file__).parents[1] / "binlog" / "fixtures" / "killed.binlog")) as file:
        before = file.prelude().previous_gtids
    has = union(each.gtid.as_set() for each in KILLED[:-1] if each.gtid)
    row = term(3, 1)
    return NewPrimary("db2", uuid(2), term(3, 1, primary=2), has | before if before else has, row, beat(row))


def plan(paths: stopped_server.ServerPaths) -> Any:
    new_primary = successor()
    return plan_rewind(stopped_server.read(paths, new_primary.executed), new_primary)


def log(paths: stopped_server.ServerPaths) -> bytes:
    return Path(paths.data_directory, "binlog.000001").read_bytes()


def run_rewind(
    paths: stopped_server.ServerPaths, archive_settings: rewind.ArchiveSettings, **how: Any
) -> record.Record:
    way = plan(paths)
    assert isinstance(way, Rewind)
    return rewind.rewind(way, UUID, paths, archive_settings, now=1.0, **how)


def test_truncated_transactions_are_archived_saved_and_recorded(
    paths: stopped_server.ServerPaths, archive_settings: rewind.ArchiveSettings
) -> None:
    done = run_rewind(paths, archive_settings)
    assert log(paths) == content("killed")[: LAST.start]
    assert Path(done.kept).read_bytes() == content("killed")[LAST.start :]
    assert done.sha256 == hashlib.sha256(content("killed")[LAST.start :]).hexdigest()
    manifest = json.loads(Path(done.archive, "manifest.json").read_text())
    assert manifest["found"] == done.gtids == str(LAST.gtid)
    assert record.read(archive_settings.records) == done
    assert done.pending
    assert oct(os.stat(done.kept).st_mode & 0o777) == "0o600"
    assert plan(paths) == NothingToRewind()


def test_saved_bytes_restore_the_binlog(
    paths: stopped_server.ServerPaths, archive_settings: rewind.ArchiveSettings
) -> None:
    done = run_rewind(paths, archive_settings)
    with open(done.file, "ab") as stream:
        stream.write(Path(done.kept).read_bytes())
    assert log(paths) == content("killed")


class Killed(Exception):
    pass


@pytest.mark.parametrize("point", rewind.POINTS)
def test_rerun_after_kill_at_any_point_gives_the_same_result(
    point: str, paths: stopped_server.ServerPaths, archive_settings: rewind.ArchiveSettings
) -> None:
    def reach(here: str) -> None:
        if here == point:
            raise Killed

    with pytest.raises(Killed):
        run_rewind(paths, archive_settings, reach=reach)
    if point == "cut:after":
        assert plan(paths) == NothingToRewind()
    else:
        assert log(paths) == content("killed")
        run_rewind(paths, archive_settings)
    assert log(paths) == content("killed")[: LAST.start]
    written = record.read(archive_settings.records)
    assert written is not None
    assert written.pending
    assert Path(written.kept).read_bytes() == content("killed")[LAST.start :]


def test_everything_is_on_disk_before_truncation(
    paths: stopped_server.ServerPaths, archive_settings: rewind.ArchiveSettings, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Wherever the rewind stops, nothing is truncated before it has been archived, saved and recorded."""
    seen = []

    def truncate(path: str, offset: int, size: int) -> None:
        written = record.read(archive_settings.records)
        assert written is not None
        assert Path(written.kept).exists()
        assert Path(written.archive, "manifest.json").exists()
        seen.append(offset)

    monkeypatch.setattr(rewind, "truncate", truncate)
    run_rewind(paths, archive_settings)
    assert seen == [LAST.start]


def test_binlog_of_a_running_server_is_not_truncated(
    paths: stopped_server.ServerPaths, archive_settings: rewind.ArchiveSettings
) -> None:
    holder = (
        "import fcntl, sys; f = open(sys.argv[1], 'r+b'); fcntl.lockf(f, fcntl.LOCK_EX); print(flush=True); input()"
    )
    with subprocess.Popen(
        [sys.executable, "-c", holder, os.path.join(paths.data_directory, "ibdata1")],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    ) as other:
        assert other.stdout is not None
        other.stdout.readline()
        with pytest.raises(HaError) as error:
            run_rewind(paths, archive_settings)
        other.communicate(b"\n")
    assert error.value.code == "server_runs"
    assert log(paths) == content("killed")
    assert record.read(archive_settings.records) is None


def test_mysqld_cannot_start_during_the_rewind(
    paths: stopped_server.ServerPaths, archive_settings: rewind.ArchiveSettings
) -> None:
    attempts = []

    def reach(_point: str) -> None:
        path = os.path.join(paths.data_directory, "ibdata1")
        code = f"import fcntl; fcntl.lockf(open({path!r}, 'r+b'), fcntl.LOCK_EX | fcntl.LOCK_NB)"
        attempts.append(subprocess.run([sys.executable, "-c", code], check=False, capture_output=True).returncode)

    run_rewind(paths, archive_settings, reach=reach)
    assert attempts == [1] * len(rewind.POINTS)


def test_modified_binlog_is_not_truncated(
    paths: stopped_server.ServerPaths, archive_settings: rewind.ArchiveSettings
) -> None:
    def reach(point: str) -> None:
        if point == "record:after":
            with open(os.path.join(paths.data_directory, "binlog.000001"), "ab") as stream:
                stream.write(b"x")

    with pytest.raises(HaError) as error:
        run_rewind(paths, archive_settings, reach=reach)
    assert error.value.code == "log_changed"
    assert log(paths) == content("killed") + b"x"


def test_full_disk_prevents_truncation(
    paths: stopped_server.ServerPaths, archive_settings: rewind.ArchiveSettings, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rewind.shutil, "disk_usage", lambda _path: types.SimpleNamespace(free=10))
    with pytest.raises(HaError) as error:
        run_rewind(paths, archive_settings)
    assert error.value.code == "no_space"
    assert log(paths) == content("killed")


def test_persisted_settings_are_found_at_any_depth(paths: stopped_server.ServerPaths) -> None:
    text = {"Version": 2, "mysql_dynamic_parse_early_variables": {"sync_binlog": {"Value": "0", "Metadata": {}}}}
    Path(paths.data_directory, "mysqld-auto.cnf").write_text(json.dumps(text))
    assert stopped_server.persisted(paths.data_directory) == {"sync_binlog": "0"}
    Path(paths.data_directory, "mysqld-auto.cnf").write_text("{")
    with pytest.raises(HaError) as error:
        stopped_server.persisted(paths.data_directory)
    assert error.value.code == "persisted_unreadable"


def test_clean_shutdown_is_detected(paths: stopped_server.ServerPaths) -> None:
    assert stopped_server.shut_down_cleanly(paths) is False
    Path(paths.data_directory, "binlog.000001").write_bytes(content("plain"))
    assert stopped_server.shut_down_cleanly(paths) is True
    os.unlink(paths.index)
    assert stopped_server.shut_down_cleanly(paths) is None


def test_missing_server_uuid_is_an_error(paths: stopped_server.ServerPaths) -> None:
    os.unlink(os.path.join(paths.data_directory, "auto.cnf"))
    with pytest.raises(HaError) as error:
        plan(paths)
    assert error.value.code == "server_unknown"
