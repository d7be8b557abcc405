# SPDX-License-Identifier: GPL-3.0-or-later
"""The removal of a torn tail from the binlog, and from a group's relay log, before mysqld starts."""

from __future__ import annotations

from types import SimpleNamespace

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.events import Kind
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import gate, stopped_server
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import file_builder
from ansible_collections.lossless.mysql_ha.tests.unit.binlog.samples import content, whole

KILLED = content("killed")
KEPT = whole(KILLED)[-2].end


@pytest.fixture(name="start")
def start_of_a_group_member(tmp_path, monkeypatch):
    monkeypatch.setattr("os.fsync", lambda _handle: None)

    def start(binlog):
        (tmp_path / "binlog.000001").write_bytes(binlog)
        (tmp_path / "binlog.index").write_text("./binlog.000001\n")
        for name in ("ibdata1", "group.json"):
            (tmp_path / name).touch()
        paths = stopped_server.ServerPaths(str(tmp_path), str(tmp_path / "binlog.index"))
        settings = SimpleNamespace(
            paths=paths, records=str(tmp_path / "records"), socket=str(tmp_path / "socket"), relay_log_index=""
        )
        settings.name, settings.members = "db1", [Member("db1", "127.0.0.1")]
        monkeypatch.setattr(gate.config, "GROUP_CONFIG_PATH", str(tmp_path / "group.json"))
        monkeypatch.setattr(gate.config, "load", lambda _path: settings)
        assert gate.main(["--config", str(tmp_path / "group.json")]) == 0
        return (tmp_path / "binlog.000001").read_bytes()

    return start


@pytest.mark.parametrize("binlog", [KILLED[:-5], KILLED[: KEPT + 90], KILLED[:-40] + bytes(40)], ids=len)
def test_incomplete_transaction_is_saved_and_removed_with_its_gtid(start, tmp_path, binlog):
    assert start(binlog) == KILLED[:KEPT]
    assert [each.read_bytes() for each in tmp_path.glob("records/*")] == [binlog[KEPT:]]


def test_it_is_removed_even_if_it_cannot_be_saved(start, tmp_path):
    (tmp_path / "records").touch()
    assert start(KILLED[:-5]) == KILLED[:KEPT]


@pytest.mark.parametrize("binlog", [KILLED, KILLED[: KEPT - 9] + bytes(9) + KILLED[KEPT:]], ids=["intact", "damaged"])
def test_complete_transactions_are_never_removed(start, binlog):
    assert start(binlog) == binlog


ROWS, XID = (Kind.WRITE_ROWS, b"row"), (Kind.XID, b"\7" + bytes(7))
PAYLOAD = file_builder.payload(file_builder.query("BEGIN"), ROWS, XID)
UNUSED_OF_XID = 17
"""The bytes after the first of its length, none of which the applier needs."""


@pytest.mark.parametrize(
    ("inside", "may_be_zero"),
    [([PAYLOAD], UNUSED_OF_XID), ([ROWS, XID], UNUSED_OF_XID), ([file_builder.query("DROP TABLE t10")], 0)],
    ids=["compressed", "plain", "DDL"],
)
def test_relay_log_of_a_group_is_cut_before_a_transaction_that_is_torn_or_zeroed(start, tmp_path, inside, may_be_zero):
    log, path = file_builder.Log(checksum=False), tmp_path / "relay-bin-group_replication_applier.000002"
    log.transaction(ROWS)
    before = bytes(log.data)
    log.begin(2, inside=inside)
    for event in inside:
        log.put(*event)
    for missing in range(len(log.data) - len(before) + 1):
        for zeros in (0, missing + missing % 2 * 4096):
            found = log.data[: len(log.data) - missing] + bytes(zeros)
            path.write_bytes(found)
            start(KILLED)
            usable = missing <= min(zeros, may_be_zero)
            assert path.read_bytes() == (found[: len(log.data)] if usable else before), (missing, zeros)
