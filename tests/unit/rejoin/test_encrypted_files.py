# SPDX-License-Identifier: GPL-3.0-or-later
"""The pre-start check and the archives with encrypted logs, and where their keys come from."""

from __future__ import annotations

import json
import os
from pathlib import Path
from types import SimpleNamespace

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog import archive, decrypt, log_file, log_keys
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.events import Kind
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.rejoin import rewind, torn_binlog, torn_group_log
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import keyring_file, log_encryption
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import encrypted, file_builder
from ansible_collections.lossless.mysql_ha.tests.unit.binlog.encrypted import NAME, SECRET, encrypt
from ansible_collections.lossless.mysql_ha.tests.unit.binlog.samples import content, whole
from ansible_collections.lossless.mysql_ha.tests.unit.rejoin.test_relay_check import SIZE, Host, flipped, log_of, span

KILLED = content("killed")


@pytest.fixture(name="keys", autouse=True)
def keyring(tmp_path, monkeypatch):
    for name in ("fsync", "fdatasync"):
        monkeypatch.setattr(os, name, lambda _handle: None)
    path = tmp_path / "keyring" / "keys"
    encrypted.write_keyring(path)
    encrypted.use_keyring(monkeypatch, path)
    return path


@pytest.fixture(name="host")
def crashed_host(tmp_path):
    host = Host(tmp_path)
    host.binlog = host.data / "binlog.000001"
    host.binlog.write_bytes(encrypt(KILLED))
    return host


def plain(path):
    with log_file.reading(str(path)) as stream:
        return stream.read()


@pytest.mark.parametrize("zeros", [0, 40, 4096])
def test_torn_binlog_is_cut_at_its_last_transaction(host, zeros):
    kept = whole(KILLED)[-2].end
    host.binlog.write_bytes(encrypt(KILLED[:-40]) + bytes(zeros))
    torn_binlog.truncate_torn_tail(host.settings.paths, host.settings.records, print)
    assert host.binlog.read_bytes() == encrypt(KILLED[:kept])
    (saved,) = Path(host.settings.records).iterdir()
    assert plain(saved).startswith(KILLED[kept:-40]) and KILLED[kept:-40] not in saved.read_bytes()


@pytest.mark.parametrize("zeros", [0, 4096])
def test_torn_relay_log_is_no_damage(tmp_path, zeros):
    for missing in range(4, SIZE, 17):
        host = Host(tmp_path, log_of(3, 4), encrypt(log_of(5, 7)[:-missing]) + bytes(zeros))
        report = host.check()
        assert (report.damage, report.complete) == ("", span(3, 6)), missing
        assert host.files[1].read_bytes() == encrypt(log_of(5, 6))


def test_last_byte_that_encrypts_to_zero_is_data(tmp_path):
    log = log_of(3, 4)
    stored = next(each for number in range(9999) if not (each := encrypt(log, b"%32d" % number))[-1])
    assert Host(tmp_path, stored).check().complete == span(3, 4)


def test_flipped_bit_in_the_last_event_is_damage(tmp_path):
    assert "damaged at offset" in Host(tmp_path, flipped(encrypt(log_of(3, 4)), -9)).check().damage


@pytest.mark.parametrize("length", [4, 60, 512, 514, 540])
def test_relay_log_that_was_being_created_is_no_damage(tmp_path, length):
    host = Host(tmp_path, encrypt(log_of(3, 4)))
    (host.data / "relay-bin.000002").write_bytes(encrypt(log_of(5, 5))[:length])
    assert host.check().damage == ""


def test_wrong_key_is_reported_and_nothing_is_cut(tmp_path, keys):
    encrypted.write_keyring(keys, bytes(32))
    host = Host(tmp_path, encrypt(log_of(3, 4)))
    before = host.snapshot()
    assert f"key {NAME} does not decrypt it" in host.check().damage
    assert host.snapshot() == before


def test_relay_log_of_a_group_is_cut_before_a_zeroed_transaction(host):
    log, path = file_builder.Log(checksum=False), host.data / "relay-bin-group_replication_applier.000002"
    log.transaction((Kind.WRITE_ROWS, b"row"))
    before = bytes(log.data)
    inside = [(Kind.WRITE_ROWS, b"row"), (Kind.XID, bytes(8))]
    log.begin(2, inside=inside)
    for event in inside:
        log.put(*event)
    for missing in (0, 4, 12, 20, 40, len(log.data) - len(before) - 5):
        path.write_bytes(encrypt(bytes(log.data[: len(log.data) - missing])) + bytes(4096))
        torn_group_log.truncate_torn_tail(host.settings, print)
        assert plain(path) == (before if missing else log.data), missing


def test_archive_is_encrypted_and_needs_no_master_key(host, keys, tmp_path, capfdbinary):
    def make(name):
        place = rewind.ArchiveSettings("c", "db2", str(tmp_path / name))
        return rewind.archive_transactions(whole(KILLED)[-1].gtid.as_set(), host.settings.paths, place, now=0)

    made = make("encrypted")
    host.binlog.write_bytes(KILLED)
    reference = make("plain")
    keys.unlink()
    assert archive.load(made) == archive.load(reference)
    for name in ("rows.jsonl", "transactions.binlog"):
        expected = Path(reference, name).read_bytes()
        assert expected[-20:] not in Path(made, name).read_bytes()
        assert (decrypt.main([f"{made}/{name}"]), capfdbinary.readouterr().out) == (0, expected)
    (key,) = keys.parent.iterdir()
    assert key.stat().st_mode & 0o777 == 0o600
    key.unlink()
    assert decrypt.main([f"{made}/rows.jsonl"]) == 1
    assert key.name.encode() in capfdbinary.readouterr().err


def test_writer_can_roll_back(tmp_path):
    with (tmp_path / "rows").open("wb") as file, log_file.writing(file, log_keys.archive_key()) as stream:
        stream.write(b"kept, and removed again")
        stream.seek(5)
        stream.truncate()
        stream.write(b" new")
    assert plain(tmp_path / "rows") == b"kept, new"


def test_key_is_found_while_mysqld_rewrites_the_keyring(host, keys):
    keys.rename(f"{keys}.backup")
    keys.write_text('{"version')
    assert plain(host.binlog) == KILLED


@pytest.mark.parametrize("local", [False, True])
def test_keyring_is_found_through_the_configuration_of_its_component(host, keys, tmp_path, local):
    keys.with_name("my.cnf").write_text(f"[mysqld]\nplugin-dir={tmp_path}\ndatadir={host.data}")
    (tmp_path / "component_keyring_file.cnf").write_text('{"read_local_config": true}')
    configuration = json.dumps({"path": str(keys.rename(tmp_path / "elsewhere"))})
    ((host.data if local else tmp_path) / "component_keyring_file.cnf").write_text(configuration)
    assert plain(host.binlog) == KILLED


@pytest.mark.parametrize(
    ("script", "mode", "error"),
    [
        (f'[ "$1" = {NAME} ] && echo {SECRET.hex()}', 0o700, ""),
        (f"echo {SECRET.hex()}", 0o777, "other than root can change it"),
        (f"echo {SECRET.hex()}", 0o600, "cannot run"),
        ("echo canary", 0o700, "64 hexadecimal digits"),
        ("echo canary >&2; exit 3", 0o700, "status 3"),
    ],
    ids=["key", "writable", "not_executable", "no_key", "failure"],
)
def test_key_program_supplies_the_key_or_an_error_without_its_output(host, keys, script, mode, error):
    keys.unlink()
    Path(log_keys.KEY_PROGRAM).write_text(f"#!/bin/sh\n{script}\n")
    Path(log_keys.KEY_PROGRAM).chmod(mode)
    if not error:
        assert plain(host.binlog) == KILLED
        return
    with pytest.raises(HaError, match=error) as raised:
        plain(host.binlog)
    assert "canary" not in str(raised.value)


def test_empty_keyring_is_refused_beside_an_encrypted_log(host, keys):
    keys.write_text("")
    assert "binlog.000001 is encrypted" in keyring_file.problem(str(keys), str(host.data))


@pytest.mark.parametrize(
    ("encrypts", "option", "active", "codes"),
    [
        (0, "", "keyring_vault", []),
        (1, "source-verify-checksum=on", "component_keyring_file", []),
        (1, "", "component_keyring_file", ["binlog_recovery_unverified"]),
        (1, "source_verify_checksum", "keyring_vault", ["binlog_key_unavailable"]),
    ],
)
def test_audit_warns_of_what_encryption_lacks(keys, encrypts, option, active, codes):
    keys.with_name("my.cnf").write_text(f"[mysqld]\n{option}")
    session = SimpleNamespace(
        one=lambda _sql, within: {"encrypts": encrypts}, query=lambda _sql, within: [{"name": active}]
    )
    assert [code for code, _text in log_encryption.encryption_findings(session, within=1)] == codes
