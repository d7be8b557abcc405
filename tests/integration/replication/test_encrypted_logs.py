# SPDX-License-Identifier: GPL-3.0-or-later
"""The logs of a real server with binlog_encryption are read, repaired and archived."""

from __future__ import annotations

import contextlib
import os
import random
from collections.abc import Iterator
from pathlib import Path

import pytest
import scratch
import test_relay_logs as plain
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import archive, log_file, served_log
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import relay_check, rewind, stopped_server
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import encrypted
from replica_pair import Pair

pytestmark = [pytest.mark.long, pytest.mark.skipif(os.geteuid() != 0, reason="only root can change a Docker volume")]

# The installation may be read-only, so the manifest and the component's file go next to links.
_KEYRING = """
real=$(realpath $(command -v mysqld)); base=${{real%/*/*}}; mkdir -p /tmp/k; ln -sf $real /tmp/k/mysqld
ln -sf $(find $base/lib/plugin $base/lib/mysql/plugin -name '*.so' 2>/dev/null) /tmp/k
echo '{{"components": "file://component_keyring_file"}}' >/tmp/k/mysqld.my
echo '{{"path": "/var/lib/mysql/keys", "read_only": false}}' >/tmp/k/component_keyring_file.cnf
mysqld() {{ touch keys; chown mysql keys; /tmp/k/mysqld "$@" --basedir=$base --plugin-dir=/tmp/k; }};
"""
_OPTIONS = "relay_log=relay-bin\nrpl_stop_replica_timeout=60\nbinlog_encryption=ON\nsource_verify_checksum=ON"
_ROTATE = "ALTER INSTANCE ROTATE BINLOG MASTER KEY"


class Stage(plain.Stage):
    def find(self, row: int) -> tuple[Path, int, int]:
        path, start, end = super().find(row)
        assert path.read_bytes().startswith(b"\xfdbin")
        return path, start + encrypted.HEADER, end + encrypted.HEADER


@pytest.fixture(name="pair", scope="module")
def pair_(farm: scratch.Farm) -> Iterator[Pair]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(scratch, "SUPERVISOR", scratch.OWN_FIRST + _KEYRING + scratch.SUPERVISOR)
        pair = Pair(farm.fresh(2, extra={2: _OPTIONS}))
    pair.make("CREATE DATABASE bank")
    yield pair
    farm.empty()


@pytest.fixture(name="stage")
def stage_(pair: Pair, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Stage:
    stage = Stage(pair, tmp_path)
    encrypted.use_keyring(monkeypatch, stage.data / "keys")
    return stage


# Without its magic number, a file is not recognized as encrypted, and counts as zeroed.
@pytest.mark.parametrize("name", [name for name in plain.FAULTS if name != "bad_magic_number"])
def test_damaged_relay_logs_are_repaired_like_plain_ones(name: str, stage: Stage) -> None:
    plain.test_replica_applies_what_survives_and_fetches_the_rest(name, stage)


def test_clean_restart_costs_no_transaction(stage: Stage) -> None:
    plain.test_reused_xa_identifier_costs_no_transaction(stage)


def test_repaired_logs_and_archives_are_encrypted_and_outlive_a_key_rotation(stage: Stage, tmp_path: Path) -> None:
    stage.insert(1, 2)
    stage.stop_applier()
    stage.insert(3, 4)
    stage.replica.kill()
    plain.flip(stage, 1)
    relay_check.check_relay_logs(stage.settings, print, now=0)
    paths = stopped_server.ServerPaths(str(stage.data), str(stage.index))
    place = rewind.ArchiveSettings("c", "s2", str(tmp_path / "archive"))
    made = rewind.archive_transactions(GtidSet.parse(stage.gtids[4]), paths, place, now=0)
    written = [*stage.files, *filter(Path.is_file, tmp_path.rglob("*"))]
    assert [path for path in written if b"x" * 20 in path.read_bytes() or b"eHh4eHh4" in path.read_bytes()] == []
    stage.replica.start()
    before = log_file.key_of(str(stage.files[-1]))
    assert stage.replica.sql("SET GLOBAL super_read_only = OFF", _ROTATE, "SHOW WARNINGS") == []
    assert before and before.name not in (stage.data / "keys").read_text()
    assert [each["key"] for each in archive.objects(made, archive.load(made))] == [{"id": 4}]
    stage.replica.kill()
    assert (stage.restart().damage, stage.rows) == ("", [1, 2, 3, 4])


def test_server_sends_the_same_bytes_as_the_key_decrypts(stage: Stage) -> None:
    stage.insert(1, 2)
    stage.primary.sql(
        *(f"INSERT INTO {stage.table} VALUES ({row}, REPEAT('{row}', 50000))" for row in range(10, 30)),
        f"INSERT INTO {stage.table} VALUES (30, REPEAT('x', 17 << 20))",
    )
    stage.replica.catches_up(stage.primary)
    stage.replica.sql("FLUSH LOCAL BINARY LOGS")
    choose = random.Random(1)
    for path in sorted(stage.data.glob("binlog.0*")):
        with log_file.reading(str(path)) as stream:
            content = stream.read()
        # The server changes the flags of the first event.
        first = 4 + int.from_bytes(content[13:17], "little")
        served = served_log.ServedLog(lambda: stage.session(stage.replica).thing, path.name, len(content))
        with contextlib.closing(served):
            stream = log_file.as_stream(served)
            assert stream.read()[first:] == content[first:]
            for _each in range(5):
                offset = stream.seek(choose.randrange(first, min(len(content), 2 << 20)))
                assert stream.read(999) == content[offset : offset + 999]
