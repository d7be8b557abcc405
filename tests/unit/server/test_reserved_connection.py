# SPDX-License-Identifier: GPL-3.0-or-later
"""A login through the socket of a full server. tests/integration/failover/test_full_servers.py checks MySQL's side."""

from __future__ import annotations

import json

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import reserved_connection
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import ConnectFailed, Login, Session


class FullServer:
    allowed, connected, root_error = 60, 67, 0

    def connect(self, _name, host, port, login, *_options):
        if not login.unix_socket:
            assert (host, port, login) == ("db1.example", 33062, Login("keeper", "canary", ca="ca.pem"))
        elif errno := 1040 if self.connected > self.allowed else self.root_error:
            raise ConnectFailed("failed", "refused", errno=errno)
        return self

    def one(self, _sql, values=(), *, within):
        if values and values[0] == self.allowed:
            self.allowed = values[1]
        return {"allowed": self.allowed, "connected": self.connected}

    def close(self):
        pass


@pytest.fixture
def server(monkeypatch, tmp_path):
    config = {"name": "db1", "members": [{"name": "db1", "host": "db1.example", "port": 33062}], "ca": "ca.pem"}
    config |= {"unix_socket": "own.sock", "keeper_user": "keeper", "keeper_password": "canary"}
    (tmp_path / "rejoin.json").write_text(json.dumps(config))
    monkeypatch.setattr(reserved_connection, "CONFIG_PATH", str(tmp_path / "rejoin.json"))
    made = FullServer()
    monkeypatch.setattr(Session, "_connect_once", made.connect)
    yield made
    assert made.allowed == FullServer.allowed


def connect(unix_socket="own.sock"):
    return Session.connect("db1", "localhost", 0, Login("root", unix_socket=unix_socket), within=0.05)


def test_root_gets_in_and_the_limit_is_restored(server):
    assert connect() is server


@pytest.mark.parametrize(("unix_socket", "errno"), [("own.sock", 1045), ("other.sock", 1040)])
def test_refused_login_and_another_server_keep_their_errors(server, unix_socket, errno):
    server.root_error = 1045
    with pytest.raises(ConnectFailed) as caught:
        connect(unix_socket)
    assert caught.value.errno == errno


def test_only_one_process_changes_the_limit(server):
    with reserved_connection.admin_access("own.sock", within=1), pytest.raises(ConnectFailed):
        connect()
