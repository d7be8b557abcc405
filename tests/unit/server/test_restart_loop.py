# SPDX-License-Identifier: GPL-3.0-or-later
"""A mysqld that fails at every start is reported to those who wait for it."""

from __future__ import annotations

import socket
import threading

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone import copy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import restart_loop
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login, Session
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import REFUSED

LOG = """1 [ERROR] [MY-1] [Server] of an earlier start
2 [System] [MY-010116] [Server] mysqld (mysqld 8.0.33) starting as process 7
3 [ERROR] [MY-013180] [Server] Function 'clone' already exists.
4 [ERROR] [MY-000067] [Server] unknown variable 'ldap_pwd=se=cret'.
5 [ERROR] [MY-010119] [Server] Aborting
"""
CAUSE = "[ERROR] [MY-000067] [Server] unknown variable 'ldap_pwd=...'."


@pytest.mark.parametrize(
    ("endings", "answers"),
    [
        (["exit-code 1"] * 3, 1),
        (["oom-kill KILL", "core-dump SEGV", "exit-code 2", "exit-code 1"], 2),
        (["exit-code 1", "exit-code 1", "success 0", "exit-code 1"], 0),
        (["signal KILL"] * 3, 0),
        (["exit-code 16"] * 3, 0),
    ],
)
def test_only_failures_in_a_row_are_a_loop(tmp_path, monkeypatch, endings, answers):
    (tmp_path / "host.err").write_text(LOG)
    (tmp_path / "my.cnf").write_text(f"[mysqld]\ndatadir = {tmp_path}\nlog-error = host\n")
    causes = []
    monkeypatch.setattr(restart_loop, "answer", lambda _options, cause, _seconds: causes.append(cause))
    for result, status in map(str.split, endings):
        monkeypatch.setenv("SERVICE_RESULT", result)
        monkeypatch.setenv("EXIT_STATUS", status)
        restart_loop.main([f"--option-file={tmp_path}/my.cnf", f"--state={tmp_path}/state"])
    assert causes == [CAUSE] * answers


def test_old_failures_do_not_count(tmp_path):
    assert [restart_loop.record(str(tmp_path / "state"), CAUSE, now) for now in (0, 1, 9000)] == [1, 2, 1]


@pytest.mark.parametrize("unix_socket", ["", "mysqld.sock"])
def test_wait_after_a_clone_ends_with_the_cause(tmp_path, monkeypatch, unix_socket):
    monkeypatch.chdir(tmp_path)
    with socket.socket() as reserved:
        reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reserved.bind(("127.0.0.1", 0))
        port = reserved.getsockname()[1]
        options = {"admin_address": "127.0.0.1", "admin_port": port, "socket": "mysqld.sock"}
        answering = threading.Thread(target=restart_loop.answer, args=(options, CAUSE, 2.0))
        answering.start()
        with pytest.raises(HaError, match="unknown variable") as raised:
            copy.follow(
                "db1",
                copy.PreparedClone("db2"),
                lambda: Session.connect("db1", "127.0.0.1", port, Login("admin", unix_socket=unix_socket), within=5),
                statement_within=5,
                clone_within=60,
                restart_within=30,
            )
        answering.join()
    assert (raised.value.code, raised.value.__cause__.kind) == ("mysqld_restart_loop", REFUSED)
    assert not list(tmp_path.iterdir())
