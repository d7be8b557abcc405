# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the pre-check of the role's option file against an existing server with its own option files."""

from __future__ import annotations

import dataclasses
import socket
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import config_precheck, local


@dataclasses.dataclass
class Host:
    """A host on which the package has created the data directory ``lib``."""

    root: Path

    def put(self, name: str, text: str = "") -> None:
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text.replace("@", str(self.root)))

    def server(self, datadir: str, *files: str) -> None:
        self.put(f"{datadir}/mysql.ibd", "\0DD_VERSION=90000;LCTN=0;MYSQLD_VERSION=90704;")
        for name in ("mysql/x", "sys/x", "performance_schema/x", "#innodb_redo/x", "lost+found/x", *files):
            self.put(f"{datadir}/{name}")

    def problems(self, owner: str = "", ours: str = "", included: bool = False) -> str:
        self.put("conf.d/owner.cnf", f"[mysqld]\n{owner}\n")
        usual = "datadir = @/lib\nsocket = @/s\nrelay_log = relay-bin\n[mysqld_lossless]\nlog_bin = binlog"
        self.put("conf.d/zz.cnf.draft", f"[mysqld]\n{usual}\n{ours}\n")
        config = f"{self.root}/conf.d/zz.cnf"
        found = config_precheck.inspect_host(
            config, f"{config}.draft", [f"{self.root}/none", f"{self.root}/my.cnf"], included=included
        )
        return " ".join(config_precheck.describe_problems(found)).replace(str(self.root), "@")


@pytest.fixture
def host(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> Host:
    made = Host(tmp_path_factory.mktemp("h"))
    made.put("my.cnf", "!includedir @/conf.d/\n")
    made.server("lib", "binlog.000001")
    monkeypatch.setattr(config_precheck, "DATADIR", f"{made.root}/lib")
    return made


def test_default_server_has_no_problems(host: Host) -> None:
    host.server("lib", "shop/t.ibd")
    assert host.problems() == host.problems("datadir=@/lib/\nlog-bin=@/lib/binlog.log") == ""


def test_changed_datadir_is_reported(host: Host) -> None:
    host.server("data", "shop/t.ibd")
    assert "Set server_datadir to @/data " in host.problems("datadir = @/data # moved")
    assert host.problems("datadir = @/data", "datadir = @/data") == ""
    (host.root / "link").symlink_to("data")
    assert host.problems("datadir = @/link", "datadir = @/data") == ""


def test_new_datadir_is_rejected_until_the_data_is_moved(host: Host) -> None:
    assert host.problems(ours="datadir = @/data") == "", "a data directory without user data may be abandoned"
    host.server("lib", "lossless_ha/term.ibd")
    host.put("conf.d/zz.cnf", "[mysqld]\ndatadir = @/lib")
    assert "server_datadir" in host.problems(ours="datadir = @/data")
    (host.root / "lib").rename(host.root / "data")
    assert host.problems(ours="datadir = @/data") == ""


@pytest.mark.parametrize(
    ("owner", "file", "option", "variable", "name"),
    [
        ("log_bin = @/log/mysql-bin.log", "log/mysql-bin", "log_bin", "server_binlog_basename", "@/log/mysql-bin"),
        ("log-bin", "lib/db1-bin", "log_bin", "server_binlog_basename", "db1-bin"),
        ("", "lib/db1-relay-bin", "relay_log", "server_relay_log_basename", "db1-relay-bin"),
        ("relay-log = relay", "lib/relay", "relay_log", "server_relay_log_basename", "relay"),
    ],
)
def test_changed_log_basename_is_reported(
    host: Host, monkeypatch: pytest.MonkeyPatch, owner: str, file: str, option: str, variable: str, name: str
) -> None:
    monkeypatch.setattr(config_precheck, "_test_as_mysql", lambda _test, _path: True)
    host.server("lib", "shop/t.ibd")
    assert host.problems(owner) == ""
    host.put(f"{file}.000007")
    assert f"Set {variable} to {name} " in host.problems(owner)
    assert host.problems(owner, f"{option} = {name}") == ""


def test_server_on_another_socket_is_not_treated_as_stopped(host: Host) -> None:
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(f"{host.root}/other")
        listener.listen()
        assert "Set server_socket to @/other " in host.problems("socket = @/other")
    assert host.problems("socket = @/other") == ""


def test_option_file_that_is_not_included_is_reported(host: Host) -> None:
    host.put("my.cnf", "[mysqld]\n# !includedir @/conf.d\n")
    assert "'!includedir @/conf.d/'" in host.problems()
    assert host.problems(included=True) == ""
    host.put("my.cnf", "!include @/my.cnf\n!include @/conf.d/zz.cnf\n")
    assert host.problems() == ""


def test_lower_case_table_names_must_match_the_datadir(host: Host) -> None:
    option_line = "lower_case_table_names = 1"
    assert "initialized with lower_case_table_names=0" in host.problems(ours=option_line)
    assert host.problems(ours=f"{option_line}\ndatadir = @/new") == ""
    host.put("lib/mysql.ibd", "LCTN=1;")
    host.put("conf.d/zz.cnf", f"[mysqld]\n{option_line}")
    assert host.problems(ours=option_line) == host.problems(owner=option_line) == ""
    assert "initialized with lower_case_table_names=1" in host.problems()


def test_page_size_must_match_the_datadir(host: Host) -> None:
    assert "initialized with innodb_page_size=16384" in host.problems(ours="innodb_page_size = 32K")
    assert (
        host.problems(ours="innodb_page_size = 16k")
        == host.problems(ours="innodb_page_size = 8k\ndatadir = @/new")
        == ""
    )
    (host.root / "lib" / "mysql.ibd").write_bytes(bytes(54) + bytes.fromhex("00004900"))
    assert "initialized with innodb_page_size=8192" in host.problems()
    assert host.problems(owner="innodb-page-size = 8192") == ""


@pytest.mark.parametrize(
    ("option", "file"),
    [
        ("innodb_data_home_dir", "ibdata1"),
        ("innodb_log_group_home_dir", "#innodb_redo"),
        ("innodb_undo_directory", "undo_001"),
    ],
)
def test_innodb_files_must_be_moved_before_their_option_changes(host: Host, option: str, file: str) -> None:
    host.server("lib", "ibdata1", "undo_001")
    host.put("fast/other")
    assert host.problems(ours=f"{option} = ./") == ""
    assert f"files for {option} are in @/lib, not in @/fast " in host.problems(ours=f"{option} = @/fast")
    (host.root / "lib" / file).rename(host.root / "fast" / file)
    assert host.problems(ours=f"{option} = @/fast") == ""
    host.put("conf.d/zz.cnf", f"[mysqld]\n{option} = @/fast")
    assert "are in @/fast, not in @/lib " in host.problems()


def test_unwritable_output_file_is_reported(host: Host, monkeypatch: pytest.MonkeyPatch) -> None:
    def run(command: list[str], **_how: Any) -> Any:
        return config_precheck.commands.Ended(int(not Path(command[-1]).exists()))

    monkeypatch.setattr(config_precheck.commands, "run", run)
    assert "cannot write @/nowhere/e.log" in host.problems(ours="log_error = @/nowhere/e.log")
    assert "@/nowhere/p (pid_file " in host.problems(ours="pid-file = @/nowhere/p")
    assert host.problems(ours="pid_file = /run/mysqld/other.pid") == ""
    for log in ("@/e.log", "stderr", "@/new/e.log\ndatadir = @/new"):
        assert host.problems(ours=f"log_error = {log}") == ""


def test_log_directory_is_refused_unless_it_is_new_or_empty(host: Host, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(config_precheck, "_test_as_mysql", lambda test, path: test == "-x" and "private" not in path)
    for name in ("mount/lost+found/x", "shared/syslog", "private/x"):
        host.put(name)
    assert host.problems(ours="log_bin = @/mount/bin\nrelay_log = @/new/deep/relay") == ""
    assert "@/shared (server_binlog_basename)" in host.problems(ours="log_bin = @/shared/bin")
    assert "@/private/new (server_relay_log_basename)" in host.problems(ours="relay_log = @/private/new/relay")
    host.server("lib", "shop/t.ibd")
    assert "mount it" in host.problems("log_bin = @/mount/bin", "log_bin = @/mount/bin")


def test_named_time_zone_is_rejected_on_a_stopped_server_unless_it_has_that_setting(host: Host) -> None:
    assert "Use an offset" in host.problems(ours="default_time_zone = UTC")
    assert host.problems("default_time_zone = UTC", "default_time_zone = UTC") == ""


def test_named_time_zone_is_rejected_on_a_new_server(host: Host) -> None:
    assert "time zone Europe/Oslo" in host.problems(ours="datadir = @/new\ndefault_time_zone = Europe/Oslo")
    for zone in ("'+01:00'", "SYSTEM"):
        assert host.problems(ours=f"datadir = @/new\ndefault_time_zone = {zone}") == ""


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
def test_root_option_file_is_parsed_like_the_client_does(
    host: Host, monkeypatch: pytest.MonkeyPatch, written: str, meant: str
) -> None:
    monkeypatch.setenv("HOME", str(host.root))
    host.put(".my.cnf", "[client] # all\n!includedir @/.my.cnf.d/\nuser = dba\n")
    host.put(".my.cnf.d/root.cnf", f"[mysql]\npassword = {written}\n[mysqldump]\npassword = other\n")
    assert local.read_client_options()[f"{host.root}/.my.cnf"] == {"user": "dba", "password": meant}


@pytest.mark.parametrize(
    ("line", "refused"),
    [
        ("rpl_semi_sync_master_enabled = 1", True),
        ("  rpl-semi-sync-slave-enabled", True),
        ('plugin-load = "rpl_semi_sync_master=semisync_master.so;rpl_semi_sync_slave=semisync_slave.so"', True),
        ("plugin_load_add = semisync_slave.so", True),
        ("loose_rpl_semi_sync_master_enabled = 1", False),
        ("# rpl_semi_sync_master_enabled = 1", False),
        ("plugin_load_add = semisync_source.so # was semisync_master.so", False),
    ],
)
def test_deprecated_semi_sync_options_are_refused(host: Host, line: str, refused: bool) -> None:
    assert host.problems(line).startswith("@/conf.d/owner.cnf loads or configures the deprecated") == refused


def test_installed_deprecated_semi_sync_plugin_is_refused(host: Host, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(config_precheck, "_query", lambda _socket, _statement: [{"name": "rpl_semi_sync_master"}])
    assert "Run UNINSTALL PLUGIN rpl_semi_sync_master on this server" in host.problems()
