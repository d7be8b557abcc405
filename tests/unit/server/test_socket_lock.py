# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests that a stale socket lock file is removed, and that the lock file of a running server is kept."""

from __future__ import annotations

import os
import socket
from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.socket_lock import remove_stale


@pytest.fixture
def socket_path(tmp_path: Path) -> Path:
    path = tmp_path / "mysql.sock"
    # A PID that is in use: mysqld would not start.
    path.with_name("mysql.sock.lock").write_text(f"{os.getpid()}\n")
    return path


def lock_exists(socket_path: Path) -> bool:
    return socket_path.with_name("mysql.sock.lock").exists()


def test_a_lock_without_a_socket_is_removed(socket_path: Path) -> None:
    assert remove_stale(str(socket_path)) and not lock_exists(socket_path)
    assert not remove_stale(str(socket_path)), "the lock file is already removed"


def test_lock_of_a_dead_server_is_removed(socket_path: Path) -> None:
    with socket.socket(socket.AF_UNIX) as server:
        server.bind(str(socket_path))
        server.listen()
    assert remove_stale(str(socket_path)) and not lock_exists(socket_path)


def test_the_lock_of_a_server_that_listens_stays(socket_path: Path) -> None:
    with socket.socket(socket.AF_UNIX) as server:
        server.bind(str(socket_path))
        server.listen(1)
        assert not remove_stale(str(socket_path)) and lock_exists(socket_path)


def test_the_lock_of_a_server_that_hangs_stays(socket_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        "ansible_collections.lossless.mysql_ha.plugins.module_utils.server.socket_lock.CONNECT_WITHIN", 0.1
    )
    with socket.socket(socket.AF_UNIX) as server:
        server.bind(str(socket_path))
        server.listen(0)
        waiting = [socket.socket(socket.AF_UNIX) for _each in range(3)]
        for client in waiting:
            client.setblocking(False)
            client.connect_ex(str(socket_path))
        assert not remove_stale(str(socket_path)) and lock_exists(socket_path)
        for client in waiting:
            client.close()
