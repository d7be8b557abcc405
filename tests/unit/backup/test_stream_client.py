# SPDX-License-Identifier: GPL-3.0-or-later
"""The mysqlbinlog engine, with a fake client that writes like mysqlbinlog from files of real servers."""

from __future__ import annotations

import errno
import json
import os
import random
import signal
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import index
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.file_codec import PLAIN, FileCodec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream import (
    config,
    mysql_clients,
    mysqlbinlog_engine,
    plan,
    raw_packets,
    run,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.archive import Archive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.binlog.stream_copier import Copier
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import atomic_json
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY, GtidSet, union
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import ConnectFailed, Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member
from ansible_collections.lossless.mysql_ha.tests.unit.backup import fake_clients, fake_source
from ansible_collections.lossless.mysql_ha.tests.unit.backup.test_stream import FILES, UUID, entries, previous, stored
from ansible_collections.lossless.mysql_ha.tests.unit.binlog import samples
from hypothesis import given, settings
from hypothesis import strategies as st

LOGIN = Login("stream", "right'%s")
MEMBER = Member("db1", "127.0.0.1", 1)


class Server:
    """The directory that the fake clients read."""

    def __init__(self, place: Path) -> None:
        self.place = place
        self.place.mkdir()
        self.refuses = ""
        self.deaf = False
        self.encrypted = "No"
        self.more = EMPTY
        """Executed transactions that are in no binlog file."""

    def write(self, name: str, data: bytes) -> None:
        """Append to a binlog file and update the server's answers."""
        with (self.place / name).open("ab") as file:
            file.write(data)
        self.publish()

    def publish(self) -> None:
        files = {path.name: path.read_bytes() for path in sorted(self.place.glob("binlog.*"))}
        self.executed = union(
            each.gtid.as_set() for data in files.values() for each in samples.whole(data) if each.gtid
        )
        executed = str(self.executed | self.more | previous(min(files))).replace(",", ",\\n")
        events = {
            f"SHOW BINLOG EVENTS IN '{name}'": [
                {"Event_type": "Format_desc", "Info": "-"},
                {"Event_type": "Previous_gtids", "Info": str(previous(name))},
            ]
            for name in files
        }
        answers = {
            "VERSION()": [{"version": "8.4.2"}],
            "AS writable": [{"uuid": UUID, "writable": "1"}],
            "lossless_ha.term": "1146 (42S02) at line 5: Table 'lossless_ha.term' doesn't exist",
            "AS log_bin": [{"uuid": UUID, "gtid_mode": "ON", "executed": executed, "purged": "", "log_bin": "1"}],
            "SHOW BINARY LOGS": [
                {"Log_name": name, "File_size": str(len(data)), "Encrypted": self.encrypted}
                for name, data in files.items()
            ],
            **events,
            "AS executed": [{"executed": executed}],
            "refuses": self.refuses,
            "deaf": self.deaf,
        }
        (self.place / "new").write_text(json.dumps(answers))
        (self.place / "new").rename(self.place / "answers.json")


@pytest.fixture
def server(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Server:
    """A fake server, with the archiver writing its status more often than once a second."""
    monkeypatch.setattr(run, "_STATUS_INTERVAL", 0.02)
    monkeypatch.setattr(mysqlbinlog_engine, "HEARTBEAT", 0.05)
    return Server(tmp_path / "server")


class Running:
    """The archiver, running in a thread."""

    def __init__(self, place: Path, program: str, login: Login = LOGIN, codec: FileCodec = PLAIN) -> None:
        self.repository = Repository.open(str(place / "r"), "ledger", create=True)
        self.logged: list[str] = []
        self.clients = mysqlbinlog_engine.Clients(login, 4242, program)
        self._stream = run.BinlogArchiver(
            self.repository, [MEMBER], mysqlbinlog_engine.NAME, self.clients, self.logged.append, codec
        )
        self._thread = threading.Thread(target=self._stream.run)

    def __enter__(self) -> Running:
        self._thread.start()
        return self

    def __exit__(self, *_error: object) -> None:
        self._stream.stop()
        self._thread.join(30)
        assert not self._thread.is_alive()

    def status(self) -> dict[str, Any]:
        with suppress(FileNotFoundError):
            return dict(json.loads(Path(self.repository.stream, "status.json").read_text()))
        return {}

    def until(self, found: Callable[[], object]) -> None:
        ends = time.monotonic() + 30
        while not found():
            assert time.monotonic() < ends, (self.logged, self.status())
            time.sleep(0.01)

    def until_has(self, gtids: GtidSet) -> None:
        self.until(lambda: gtids <= GtidSet.parse(self.status().get("durable", "")))

    def until_idle(self) -> None:
        self.until(lambda: self.status().get("lag_s") == 0)


def clients_of(server: Server) -> list[int]:
    """Return the PIDs of the clients that receive from this server."""
    found = []
    for place in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            line = (place / "cmdline").read_bytes().split(b"\0")
            if b"mysqlbinlog" in line and str(server.place).encode() in line:
                found.append(int(place.name))
    return found


# --- the client's output ---------------------------------------------------------------------------------------------
def written(data: bytes, start: int) -> bytes:
    """Return what mysqlbinlog writes when asked for this position."""
    events = list(fake_source.events(data))
    description = events[0] if start == 4 else fake_source.made(15, events[0][19:-4], flags=0)
    return raw_packets.MAGIC + description + data[max(start, 4 + len(events[0])) :]


@settings(max_examples=30)
@given(st.integers(0, 2**32), st.sampled_from([130, 1 << 24]))
def test_client_output_converts_to_source_packets(seed: int, largest: int) -> None:
    chance = random.Random(seed)
    name, data = chance.choice(FILES)
    start = chance.choice([4, *samples.event_offsets(data)[1:-1]])
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(fake_source, "LARGEST", largest - 1)
        patch.setattr(raw_packets, "LARGEST", largest - 1)
        packets, left, came = raw_packets.Packets(), written(data, start), b""
        while left:
            size = chance.choice([1, 7, 130, 5000])
            came += packets.feed(left[:size])
            left = left[size:]
        assert packets.whole
        # The source announces the file first.
        assert (
            came
            == fake_source.sent([(name, data)], name, start, heartbeat=False)[
                len(raw_packets.rotate_event(name, start)) :
            ]
        )


def test_output_that_is_not_a_binlog_is_refused() -> None:
    for data in (b"ERROR", raw_packets.MAGIC + bytes(19)):
        with pytest.raises(HaError, match="mysqlbinlog wrote"):
            raw_packets.Packets().feed(data)


def test_idle_source_is_reported_as_idle(tmp_path: Path) -> None:
    archive = Archive(Repository.open(str(tmp_path / "r"), "ledger", create=True))
    archive.prepare(plan.NewEpoch(index.START, "binlog.000001"), UUID, "8.4.2")
    copier = Copier(archive)
    came = bytearray(raw_packets.rotate_event("binlog.000001", 4) + raw_packets.heartbeat_event("binlog.000001"))
    assert copier.feed(came, len(came)) == len(came)
    assert copier.idle
    archive.close()


# --- the archiver ----------------------------------------------------------------------------------------------------
def test_archive_matches_source_after_client_kills(tmp_path: Path, server: Server) -> None:
    chance = random.Random(5)
    program = fake_clients.install(tmp_path / "bin", server.place)
    server.write(*FILES[0])
    with Running(tmp_path, program) as stream:
        stream.until_idle()
        for name, data in FILES[1:]:
            ends = samples.event_offsets(data)
            half = ends[len(ends) // 2]
            server.write(name, data[:half])
            stream.until_has(server.executed)
            for process in chance.choice([clients_of(server), []]):
                os.kill(process, signal.SIGKILL)
            server.write(name, data[half:])
        stream.until_has(server.executed)
    assert not clients_of(server)
    assert stored(stream.repository) == dict(FILES)
    assert [entry.file for entry in entries(stream.repository) if isinstance(entry, index.Closed)] == [
        name for name, _data in FILES[:-1]
    ]
    assert stream.status()["engine"] == "mysqlbinlog"


def test_many_existing_small_files_arrive_on_one_connection(tmp_path: Path, server: Server) -> None:
    program = fake_clients.install(tmp_path / "bin", server.place)
    server.write(*FILES[0])
    with Running(tmp_path, program) as stream:
        stream.until_idle()
    for file in FILES[1:]:
        server.write(*file)
    with Running(tmp_path, program) as stream:
        stream.until_has(server.executed)
        stream.until_idle()
    assert stored(stream.repository) == dict(FILES)
    assert len([logged for logged in stream.logged if "resuming at" in logged]) == 1, stream.logged


def test_stalled_client_is_restarted(tmp_path: Path, server: Server, monkeypatch: pytest.MonkeyPatch) -> None:
    """The connection is silently dead: the source has executed transactions that never arrived."""
    monkeypatch.setattr(mysqlbinlog_engine.Client, "silence", 0.5)
    program = fake_clients.install(tmp_path / "bin", server.place)
    server.write(*FILES[0])
    with Running(tmp_path, program) as stream:
        stream.until_idle()
        first = clients_of(server)
        server.deaf = True
        server.publish()
        time.sleep(0.8)
        assert clients_of(server) == first, "an idle source is no reason to restart"
        server.more = GtidSet.parse(f"{UUID}:1000")
        server.publish()
        stream.until(lambda: any("sent nothing" in logged for logged in stream.logged))


def test_binlog_reset_starts_new_epoch(tmp_path: Path, server: Server) -> None:
    """The source has every archived transaction, so only the next file reveals the reset."""
    program = fake_clients.install(tmp_path / "bin", server.place)
    server.write(*FILES[0])
    with Running(tmp_path, program) as stream:
        stream.until_has(server.executed)
    (server.place / FILES[0][0]).unlink()
    server.write("binlog.000002", FILES[0][1])
    with Running(tmp_path, program) as stream:
        stream.until(lambda: stream.status()["epoch"].startswith("0002-"))
        stream.until_has(server.executed)
    begun = [entry.reason for entry in entries(stream.repository) if isinstance(entry, index.Epoch)]
    assert begun == ["start", "reset"]


def test_read_timeout_returns_to_normal_after_outage(
    tmp_path: Path, server: Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A source sends nothing while it reads a large event, so the timeout is longer until new data arrives."""
    monkeypatch.setattr(mysqlbinlog_engine.Client, "silence", 0.3)
    program = fake_clients.install(tmp_path / "bin", server.place)
    name, data = FILES[0]
    end = samples.event_offsets(data)[-2]
    server.write(name, data[:end])
    with Running(tmp_path, program) as stream:
        stream.until_idle()
        server.more, server.deaf = GtidSet.parse(f"{UUID}:1000"), True
        server.publish()
        stream.until(lambda: any("sent nothing for 1.2 s" in logged for logged in stream.logged))
        server.more, server.deaf = EMPTY, False
        server.write(name, data[end:])
        server.write(*FILES[1])
        stream.until_has(server.executed)
        before = len(stream.logged)
        server.more, server.deaf = GtidSet.parse(f"{UUID}:1000"), True
        server.publish()
        stream.until(lambda: any("sent nothing" in logged for logged in stream.logged[before:]))
        assert "sent nothing for 0.3 s" in next(logged for logged in stream.logged[before:] if "sent nothing" in logged)


def test_repeated_rotate_for_closed_file_changes_nothing(tmp_path: Path) -> None:
    """A client that has not opened the next file yet causes this."""
    repository = Repository.open(str(tmp_path / "r"), "ledger", create=True)
    archive = Archive(repository)
    archive.prepare(plan.NewEpoch(index.START, FILES[0][0]), UUID, "9.7.4")
    copier = Copier(archive)
    for name, data in FILES:
        for logged in (
            fake_source.sent([(name, data)], name, 4, heartbeat=False),
            raw_packets.rotate_event(name, len(data)),
        ):
            assert copier.feed(bytearray(logged), len(logged)) == len(logged)
    copier.flush()
    archive.end()
    with pytest.raises(HaError) as caught:
        archive.begin(FILES[-1][0])
    assert caught.value.code == "stream_diverged"
    archive.close()
    assert stored(repository) == dict(FILES)


# --- errors that need an operator ------------------------------------------------------------------------------------
@pytest.mark.parametrize(
    ("version", "code", "says"),
    [
        ("Ver 8.0.25 for Linux on x86_64", "backup_program_unfit", "is too old"),
        ("Ver 3.4 for Linux on x86_64", "backup_program_unfit", "is too old"),
        ("from 11.8.3-MariaDB, client 15.2 for debian-linux-gnu", "backup_program_unfit", "is from MariaDB"),
        ("", "backup_program_missing", "is not installed"),
    ],
)
def test_unsuitable_client_is_reported_with_hint(
    tmp_path: Path, server: Server, version: str, code: str, says: str
) -> None:
    program = fake_clients.install(tmp_path / "bin", server.place, version) if version else str(tmp_path / "none")
    with Running(tmp_path, program) as stream:
        stream.until(lambda: "Install" in stream.status().get("message", ""))
    (logged,) = stream.logged
    assert says in logged and "Next: Install" in logged
    with pytest.raises(HaError) as caught:
        mysql_clients.programs(program)
    assert caught.value.code == code and "Install" in caught.value.next_step


def test_refused_login_is_reported(tmp_path: Path, server: Server) -> None:
    server.write(*FILES[0])
    program, login = fake_clients.install(tmp_path / "bin", server.place), Login("stream", "wrong")
    with pytest.raises(ConnectFailed) as caught:
        mysqlbinlog_engine.Clients(login, 1, program)(MEMBER)
    assert (caught.value.kind, caught.value.errno) == ("login_failed", 1045)
    with Running(tmp_path, program, login) as stream:
        stream.until(lambda: stream.logged)
    assert "Access denied" in stream.logged[0] and "Next: Check the account" in stream.logged[0]


def test_refused_binlog_dump_is_reported(tmp_path: Path, server: Server) -> None:
    server.refuses = "Could not find first log file name in binary log index file"
    server.write(*FILES[0])
    with Running(tmp_path, fake_clients.install(tmp_path / "bin", server.place)) as stream:
        stream.until(lambda: any(server.refuses in logged for logged in stream.logged))
    assert stored(stream.repository) == dict(FILES[:1])


@pytest.mark.parametrize("asked_for", ["SHOW BINARY LOGS", "refuses"])
def test_missing_privilege_is_reported(tmp_path: Path, server: Server, asked_for: str) -> None:
    server.write(*FILES[0])
    answers = server.place / "answers.json"
    denied = "1227 (42000) at line 5: Access denied; you need (at least one of) the SUPER privilege(s)"
    answers.write_text(json.dumps({**json.loads(answers.read_text()), asked_for: denied}))
    with Running(tmp_path, fake_clients.install(tmp_path / "bin", server.place)) as stream:
        stream.until(lambda: stream.status().get("message"))
        assert "grant the account REPLICATION SLAVE and REPLICATION CLIENT" in stream.status()["message"]


def test_encrypted_binlog_is_not_stored_in_clear_text(tmp_path: Path, server: Server) -> None:
    server.encrypted = "Yes"
    server.write(*FILES[0])
    program, key = fake_clients.install(tmp_path / "bin", server.place), bytes(32)
    with Running(tmp_path, program) as stream:
        stream.until(lambda: stream.logged)
    assert "[stream_key_missing]" in stream.logged[0] and "mysql_ha_backup_key" in stream.logged[0]
    assert not stored(stream.repository)
    with Running(tmp_path, program, codec=FileCodec(key)) as stream:
        stream.until_has(server.executed)
    assert stored(stream.repository, key) == dict(FILES[:1])


def test_unwritable_status_does_not_stop_archiver(
    tmp_path: Path, server: Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    server.write(*FILES[0])
    stream = Running(tmp_path, fake_clients.install(tmp_path / "bin", server.place))
    disk_full, write = True, atomic_json.write

    def write_unless_full(path: str, *arguments: Any, **options: Any) -> None:
        if disk_full:
            raise OSError(errno.ENOSPC, "No space left on device")
        write(path, *arguments, **options)

    monkeypatch.setattr(atomic_json, "write", write_unless_full)
    with stream:
        stream.until(
            lambda: any("No space left" in logged and "Free up disk space" in logged for logged in stream.logged)
        )
        disk_full = False
        stream.until_has(server.executed)
    assert stored(stream.repository) == dict(FILES[:1])


@contextmanager
def asked(server: Server, place: Path) -> Iterator[mysql_clients.MysqlCliSession]:
    _binlog, mysql = mysql_clients.programs(fake_clients.install(place / "bin", server.place))
    statements = mysql_clients.MysqlCliSession(mysql, LOGIN, MEMBER, within=10)
    try:
        yield statements
    finally:
        statements.close()


def test_mysql_client_values_are_unescaped(tmp_path: Path, server: Server) -> None:
    server.write(*FILES[0])
    told = json.loads((server.place / "answers.json").read_text())
    told["odd"] = [{"a": "tab\\tline\\nback\\\\slash", "b": "NULL"}, {"a": "", "b": "2"}]
    (server.place / "answers.json").write_text(json.dumps(told))
    with asked(server, tmp_path) as statements:
        rows = statements.query("SELECT odd", within=10)
        assert rows == [{"a": "tab\tline\nback\\slash", "b": None}, {"a": "", "b": "2"}]
        assert statements.query("SELECT nothing", within=10) == []
        assert statements.one("SELECT %s", ("it's 100% odd",), within=10) == rows[0]


def test_unknown_engine_is_refused_with_line_number(tmp_path: Path) -> None:
    path = tmp_path / "stream.json"
    given = {"cluster": "ledger", "directory": "/r", "members": [{"name": "db1", "host": "h"}], "user": "s"}
    for engine, program, wrong in (
        ("mysqlbinlog", "/opt/m", ""),
        ("mysqldump", "", "engine"),
        ("native", "m", "program"),
    ):
        path.write_text(json.dumps({**given, "server_id": 7, "engine": engine, "program": program}, indent=1))
        path.chmod(0o600)
        if not wrong:
            assert config.load(str(path)).engine == engine
            continue
        with pytest.raises(HaError, match=wrong) as caught:
            config.load(str(path))
        assert caught.value.code == "config_invalid"
