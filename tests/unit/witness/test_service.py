# SPDX-License-Identifier: GPL-3.0-or-later
"""A witness's clients, through a real client library: logins, roles, the lock and the freeze."""

from __future__ import annotations

import contextlib
import dataclasses
import socket
import threading
from unittest import mock

import pymysql
import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import witness as client
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.read import read_state
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import (
    ConnectFailed,
    Login,
    Session,
    StatementFailed,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import CONNECTING, OFF
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import accounts, service
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness.core import Witness
from ansible_collections.lossless.mysql_ha.tests.unit.ports import reserve_port

from .conftest import PASSWORD

WITHIN = 30.0


class Running:
    def __init__(self, config):
        self.config, self.witness = config, Witness(config)
        self.server = service.Server(self.witness)
        self.port = self.server._listener.getsockname()[1]
        self.witness.resume()
        threading.Thread(target=self.server.serve, daemon=True).start()

    def connect(self, user=accounts.CONTROL, password=PASSWORD):
        login = Login(user, password, ca=self.config.login.ca)
        return contextlib.closing(Session.connect("w", "127.0.0.1", self.port, login, within=WITHIN))

    def close(self):
        self.server.close()
        self.witness.close()


@pytest.fixture
def running(config):
    with contextlib.closing(Running(config)) as started:
        yield started


@pytest.fixture
def follow():
    """Return a function that makes a witness follow a source that refuses connections."""
    with reserve_port() as dead:
        source = {"host": "127.0.0.1", "port": dead.getsockname()[1], "user": "replication7"}
        yield lambda session: client.execute(
            session, client.FOLLOW, source=source, password=PASSWORD, acknowledge=True, within=WITHIN
        )


@pytest.mark.parametrize(
    ("user", "password"), [("control", "wrong"), ("control", ""), ("x", PASSWORD), ("replication", PASSWORD)]
)
def test_wrong_login_is_refused(running, user, password):
    with pytest.raises(ConnectFailed) as raised:
        running.connect(user, password)
    assert raised.value.errno == 1045


def test_login_without_tls_is_refused(running):
    with pytest.raises(pymysql.OperationalError, match="only TLS"):
        pymysql.connect(host="127.0.0.1", port=running.port, user="control", ssl_disabled=True)


@pytest.mark.parametrize("user", ["keeper", "monitor", "rejoin", "replication7"])
@pytest.mark.parametrize("verb", [client.START, client.STOP, client.FOLLOW, client.ACKNOWLEDGE, client.RESET])
def test_only_control_accounts_give_orders(running, user, verb):
    with running.connect(user) as session, pytest.raises(StatementFailed) as raised:
        client.execute(session, verb, within=WITHIN)
    assert raised.value.errno == 1227


@pytest.mark.parametrize(("local", "may"), [(True, True), (False, False)])
def test_rejoin_service_gives_orders_only_to_the_sidecar_on_its_host(config, monkeypatch, local, may):
    if not local:
        monkeypatch.setattr(service, "_is_from_this_host", lambda connection: False)
    sidecar = dataclasses.replace(config, server=("127.0.0.1", 33062))
    with contextlib.closing(Running(sidecar)) as running, running.connect("rejoin") as session:
        assert session.one("SELECT GET_LOCK('lab', 0) AS got", within=WITHIN)["got"] == 1
        with contextlib.nullcontext() if may else pytest.raises(StatementFailed, match="access denied"):
            client.execute(session, client.STOP, within=WITHIN)


@pytest.mark.parametrize("statement", ["DROP TABLE t", "WITNESS FOLLOW '[]'", 'WITNESS RESET \'{"errant": "x"}\''])
def test_bad_statement_is_an_error_and_the_session_goes_on(running, statement):
    with running.connect() as session:
        with pytest.raises(StatementFailed):
            session.execute(statement, within=WITHIN)
        assert read_state(session, within=WITHIN).witness


def test_idle_connections_do_not_keep_a_client_out(running):
    with contextlib.ExitStack() as stack:
        for _each in range(service.MAX_LOGINS + 5):
            stack.enter_context(socket.create_connection(("127.0.0.1", running.port)))
        with running.connect("monitor") as session:
            assert read_state(session, within=WITHIN).server_id == 7


def test_lock_has_one_holder_until_its_connection_ends(running):
    get = "SELECT GET_LOCK('lab', {}) AS got"
    with running.connect() as second:
        with running.connect() as first:
            assert [each.one(get.format(0), within=WITHIN)["got"] for each in (first, second)] == [1, 0]
        assert second.one(get.format(20), within=WITHIN)["got"] == 1


@pytest.mark.parametrize(("stopped", "state"), [(True, OFF), (False, CONNECTING)])
def test_freeze_and_identity_survive_a_restart(running, follow, stopped, state):
    with running.connect() as session:
        status = follow(session)
        assert PASSWORD not in str(status.values())
        if stopped:
            client.execute(session, client.STOP, within=WITHIN)
    running.close()
    with contextlib.closing(Running(running.config)) as again, again.connect() as session:
        found = read_state(session, within=WITHIN)
    assert (found.server_uuid, found.receiver.state) == (status["server_uuid"], state)


def test_source_changes_only_while_the_receiver_is_stopped(running, follow):
    with running.connect() as session:
        follow(session)
        with pytest.raises(StatementFailed, match="must be stopped first"):
            follow(session)


def test_previous_password_is_valid_until_it_is_discarded():
    def stored(before, password, keep_old):
        return accounts.updated(before, [{"user": "u", "role": "control", "password": password}], keep_old=keep_old)

    first = stored([], "old", True)
    both = stored(first, "new", True)
    assert stored(both, "new", True) == both
    assert both[0]["hashes"][1:] == first[0]["hashes"]
    assert stored(both, "new", False)[0]["hashes"] == both[0]["hashes"][:1]


def test_wrong_password_is_hashed_at_most_once(config, monkeypatch):
    hashed, matches = [], accounts._matches
    monkeypatch.setattr(
        accounts, "_matches", lambda password, stored: hashed.append(password) or matches(password, stored)
    )
    authenticator, right = accounts.Authenticator(config.accounts), PASSWORD.encode()
    roles = [authenticator.role("control", each) for each in (b"old", b"old", right, b"guess", right)]
    assert (roles, hashed) == ([None, None, "control", None, "control"], [b"old", right])
    with authenticator._hashing:
        assert authenticator.role("control", right) == "control"


def test_sessions_of_one_role_do_not_lock_out_another(running, monkeypatch):
    monkeypatch.setattr(service, "MAX_SESSIONS", 1)
    with running.connect(accounts.MONITOR), running.connect(), pytest.raises(ConnectFailed) as raised:
        running.connect(accounts.MONITOR)
    assert raised.value.errno == 1040


def test_listener_survives_a_thread_that_cannot_start(running):
    with mock.patch.object(threading.Thread, "start", side_effect=RuntimeError), pytest.raises(ConnectFailed):
        running.connect()
    with running.connect() as session:
        assert session.usable
