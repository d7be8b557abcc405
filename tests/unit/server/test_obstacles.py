# SPDX-License-Identifier: GPL-3.0-or-later
"""A server that was there before, with files of its owner's: what the role's option file would do to it."""

from __future__ import annotations

import dataclasses
import socket
import subprocess
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import local, obstacles


@dataclasses.dataclass
class Host:
    """Its packages have made a data directory, ``lib``."""

    root: Path

    def put(self, name: str, text: str = "") -> None:
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text.replace("@", str(self.root)))

    def server(self, datadir: str, *files: str) -> None:
        self.put(f"{datadir}/mysql.ibd", "\0DD_VERSION=90000;LCTN=0;MYSQLD_VERSION=90704;")
        for name in ("mysql/x", "sys/x", "performance_schema/x", "#innodb_redo/x", "lost+found/x", *files):
            self.put(f"{datadir}/{name}")

    def said(self, owner: str = "", ours: str = "", included: bool = False) -> str:
        self.put("conf.d/owner.cnf", f"[mysqld]\n{owner}\n")
        usual = "datadir = @/lib\nsocket = @/s\nrelay_log = relay-bin\n[mysqld_lossless]\nlog_bin = binlog"
        self.put("conf.d/zz.cnf.draft", f"[mysqld]\n{usual}\n{ours}\n")
        config = f"{self.root}/conf.d/zz.cnf"
        found = obstacles.look(
            config, f"{config}.draft", [f"{self.root}/none", f"{self.root}/my.cnf"], included=included
        )
        return " ".join(obstacles.obstacles(found)).replace(str(self.root), "@")


@pytest.fixture
def host(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> Host:
    made = Host(tmp_path_factory.mktemp("h"))
    made.put("my.cnf", "!includedir @/conf.d/\n")
    made.server("lib", "binlog.000001")
    monkeypatch.setattr(obstacles, "DATADIR", f"{made.root}/lib")
    return made


def test_nothing_is_in_the_way_of_a_usual_server(host: Host) -> None:
    host.server("lib", "shop/t.ibd")
    assert host.said() == host.said("datadir=@/lib/\nlog-bin=@/lib/binlog.log") == ""


def test_a_server_would_start_without_its_data(host: Host) -> None:
    host.server("data", "shop/t.ibd")
    assert "Set server_datadir to @/data " in host.said("datadir = @/data # moved")
    assert host.said("datadir = @/data", "datadir = @/data") == ""
    (host.root / "link").symlink_to("data")
    assert host.said("datadir = @/link", "datadir = @/data") == ""


def test_a_member_is_not_given_another_data_directory_until_its_data_were_moved(host: Host) -> None:
    assert host.said(ours="datadir = @/data") == "", "what a package made may be left behind"
    host.server("lib", "lossless_ha/term.ibd")
    host.put("conf.d/zz.cnf", "[mysqld]\ndatadir = @/lib")
    assert "server_datadir" in host.said(ours="datadir = @/data")
    (host.root / "lib").rename(host.root / "data")
    assert host.said(ours="datadir = @/data") == ""


@pytest.mark.parametrize(
    ("owner", "file", "option", "variable", "name"),
    [
        ("log_bin = @/log/mysql-bin.log", "log/mysql-bin", "log_bin", "server_binlog_basename", "@/log/mysql-bin"),
        ("log-bin", "lib/db1-bin", "log_bin", "server_binlog_basename", "db1-bin"),
        ("", "lib/db1-relay-bin", "relay_log", "server_relay_log_basename", "db1-relay-bin"),
        ("relay-log = relay", "lib/relay", "relay_log", "server_relay_log_basename", "relay"),
    ],
)
def test_a_server_would_start_without_its_logs(
    host: Host, owner: str, file: str, option: str, variable: str, name: str
) -> None:
    host.server("lib", "shop/t.ibd")
    assert host.said(owner) == ""
    host.put(f"{file}.000007")
    assert f"Set {variable} to {name} " in host.said(owner)
    assert host.said(owner, f"{option} = {name}") == ""


def test_a_server_at_another_socket_is_not_taken_for_one_that_is_stopped(host: Host) -> None:
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(f"{host.root}/other")
        listener.listen()
        assert "Set server_socket to @/other " in host.said("socket = @/other")
    assert host.said("socket = @/other") == ""


def test_a_file_that_nobody_includes(host: Host) -> None:
    host.put("my.cnf", "[mysqld]\n# !includedir @/conf.d\n")
    assert "'!includedir @/conf.d/'" in host.said()
    assert host.said(included=True) == ""
    host.put("my.cnf", "!include @/my.cnf\n!include @/conf.d/zz.cnf\n")
    assert host.said() == ""


def test_the_case_of_table_names_is_that_of_the_data_directory(host: Host) -> None:
    wanted = "lower_case_table_names = 1"
    assert "made with lower_case_table_names=0" in host.said(ours=wanted)
    assert host.said(ours=f"{wanted}\ndatadir = @/new") == ""
    host.put("lib/mysql.ibd", "LCTN=1;")
    host.put("conf.d/zz.cnf", f"[mysqld]\n{wanted}")
    assert host.said(ours=wanted) == host.said(owner=wanted) == ""
    assert "made with lower_case_table_names=1" in host.said()


def test_the_size_of_pages_is_that_of_the_data_directory(host: Host) -> None:
    assert "made with innodb_page_size=16384" in host.said(ours="innodb_page_size = 32K")
    assert host.said(ours="innodb_page_size = 16k") == host.said(ours="innodb_page_size = 8k\ndatadir = @/new") == ""
    (host.root / "lib" / "mysql.ibd").write_bytes(bytes(54) + bytes.fromhex("00004900"))
    assert "made with innodb_page_size=8192" in host.said()
    assert host.said(owner="innodb-page-size = 8192") == ""


@pytest.mark.parametrize(
    ("option", "file"),
    [
        ("innodb_data_home_dir", "ibdata1"),
        ("innodb_log_group_home_dir", "#innodb_redo"),
        ("innodb_undo_directory", "undo_001"),
    ],
)
def test_files_of_innodb_are_moved_before_their_option_changes(host: Host, option: str, file: str) -> None:
    host.server("lib", "ibdata1", "undo_001")
    host.put("fast/other")
    assert host.said(ours=f"{option} = ./") == ""
    assert f"files of {option} are in @/lib, not in @/fast " in host.said(ours=f"{option} = @/fast")
    (host.root / "lib" / file).rename(host.root / "fast" / file)
    assert host.said(ours=f"{option} = @/fast") == ""
    host.put("conf.d/zz.cnf", f"[mysqld]\n{option} = @/fast")
    assert "are in @/fast, not in @/lib " in host.said()


def test_a_file_that_mysqld_cannot_write(host: Host, monkeypatch: pytest.MonkeyPatch) -> None:
    def run(command: list[str], **_how: Any) -> Any:
        return subprocess.CompletedProcess(command, int(not Path(command[-1]).exists()))

    monkeypatch.setattr(obstacles.subprocess, "run", run)
    assert "cannot write @/nowhere/e.log" in host.said(ours="log_error = @/nowhere/e.log")
    assert "@/nowhere/p (pid_file " in host.said(ours="pid-file = @/nowhere/p")
    assert host.said(ours="pid_file = /run/mysqld/other.pid") == ""
    for log in ("@/e.log", "stderr", "@/new/e.log\ndatadir = @/new"):
        assert host.said(ours=f"log_error = {log}") == ""


def test_a_new_server_knows_no_time_zone_by_name(host: Host) -> None:
    assert "time zone Europe/Oslo" in host.said(ours="datadir = @/new\ndefault_time_zone = Europe/Oslo")
    for zone in ("'+01:00'", "SYSTEM"):
        assert host.said(ours=f"datadir = @/new\ndefault_time_zone = {zone}") == ""


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        ('"Pa#ss" # since May', "Pa#ss"),
        ("Pa#ss", "Pa"),
        ("secret'", "secret'"),
        ('"a\\\\b\\"c\\sd\\q"', 'a\\b"c d\\q'),
        ("'\"quoted\"'", '"quoted"'),
    ],
)
def test_roots_own_file_is_read_as_the_client_reads_it(
    host: Host, monkeypatch: pytest.MonkeyPatch, written: str, meant: str
) -> None:
    monkeypatch.setenv("HOME", str(host.root))
    host.put(".my.cnf", "[client] # all\n!includedir @/.my.cnf.d/\nuser = dba\n")
    host.put(".my.cnf.d/root.cnf", f"[mysql]\npassword = {written}\n[mysqldump]\npassword = other\n")
    assert local._option_files()[f"{host.root}/.my.cnf"] == {"user": "dba", "password": meant}
