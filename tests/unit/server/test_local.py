# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the local status for the server role: differences from the option file, and the need for a restart."""

from __future__ import annotations

import dataclasses
import io
import json
from typing import Any
from unittest import mock

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import local, tls_reload
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import StatementFailed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Receiver, SemiSync, ServerState

STATE = ServerState(
    "s", "u", 1, "9.7.4", EMPTY, super_read_only=True, semi_sync=SemiSync(source_installed=True), settings={}
)


def describe(state: ServerState = STATE, **changes: Any) -> dict[str, Any]:
    given: dict[str, Any] = {
        "options": {"max_connections": "500"},
        "running": {"max_connections": "500"},
        "plugins": local.PLUGINS,
        "replicas": 0,
        "schemas": (),
        "file_changed_at": 200.0,
        "started_at": 100.0,
        "acknowledgement": "disk",
    }
    return local.describe(state, **dict(given, **changes))


@pytest.mark.parametrize(
    ("file", "running"),
    [("128M", "134217728"), ("ON", "1"), ("off", "OFF"), ("0.60", "0.6"), ("4G", "4294967296"), ("/a/b", "/a/b")],
)
def test_spellings_of_one_value_are_equal(file: str, running: str) -> None:
    assert local.normal(file) == local.normal(running)


@pytest.mark.parametrize(("file", "running"), [("128M", "128"), ("ON", "OFF"), ("/a", "/A"), ("", "x")])
def test_different_values_are_not_equal(file: str, running: str) -> None:
    assert local.normal(file) != local.normal(running)


def test_an_option_file_is_read_as_mysqld_reads_it() -> None:
    text = "[client]\nport=1\n[mysqld]\n# port = 2\nloose_clone-ssl-ca = /c\nport=3\nport = 4\nskip_x\n!includedir /\n"
    assert local.parse_option_file(text) == {"clone_ssl_ca": "/c", "port": "4", "skip_x": ""}


def test_runtime_variables_are_not_pending() -> None:
    options = dict.fromkeys(local.RUNTIME, "OFF")
    assert local.pending(options, dict.fromkeys(local.RUNTIME, "ON")) == {}


def test_restart_is_needed_only_if_the_file_changed_after_the_start() -> None:
    differs = {"running": {"max_connections": "151"}}
    assert describe(**differs)["restart"] is True
    assert describe(**differs, file_changed_at=50.0)["restart"] is False
    assert describe(**differs, file_changed_at=50.0)["pending"]
    assert describe()["restart"] is False


def test_missing_plugin_requires_a_restart() -> None:
    found = describe(plugins=("clone",))
    assert found["restart"] is True and "rpl_semi_sync_source" in found["missing_plugins"]


@pytest.mark.parametrize(
    ("state", "changes", "role", "serving"),
    [
        (STATE, {}, local.STANDALONE, False),
        (dataclasses.replace(STATE, channels=("",), receiver=Receiver("ON")), {}, local.REPLICA, False),
        (dataclasses.replace(STATE, super_read_only=False), {}, local.PRIMARY, False),
        (dataclasses.replace(STATE, super_read_only=False), {"replicas": 1}, local.PRIMARY, True),
        (dataclasses.replace(STATE, super_read_only=False), {"schemas": ("bank",)}, local.PRIMARY, True),
        (
            dataclasses.replace(STATE, super_read_only=False, semi_sync=SemiSync(source_enabled=True)),
            {},
            local.PRIMARY,
            True,
        ),
        (STATE, {"replicas": 1, "schemas": ("bank",)}, local.STANDALONE, False),
    ],
)
def test_role_and_serving_flag(state: ServerState, changes: dict[str, Any], role: str, serving: bool) -> None:
    found = describe(state, **changes)
    assert (found["role"], found["serving"]) == (role, serving)


@pytest.mark.parametrize(("certificate", "reloads"), [("/tls/cert.pem", 2), ("", 1), (None, 1)])
def test_admin_channel_is_reloaded_only_if_it_has_a_certificate(certificate: str | None, reloads: int) -> None:
    session = mock.Mock(**{"one.return_value": {"mysql_admin": certificate, "timeout": 1}, "query.return_value": []})
    tls_reload.reload_tls(session, lambda: session, within=1.0)
    statements = [f"ALTER INSTANCE RELOAD TLS FOR CHANNEL mysql_{channel}" for channel in ("main", "admin")]
    assert [call.args[0] for call in session.execute.call_args_list] == statements[:reloads]


def test_reload_that_times_out_without_a_handshake_fails() -> None:
    session = mock.Mock(**{"one.return_value": {"mysql_admin": "", "timeout": 1}, "query.return_value": []})
    session.execute.side_effect = StatementFailed("deadline_exceeded", "no response")
    with pytest.raises(StatementFailed):
        tls_reload.reload_tls(session, lambda: session, within=1.0)


@pytest.mark.parametrize(
    ("options", "answers", "readable", "expected"),
    [
        (["--config", "my.cnf"], True, True, {"config": "my.cnf"}),
        (["--config", "my.cnf"], True, False, None),
        (["--config", "my.cnf"], False, True, None),
        ([], True, True, None),
    ],
)
def test_adopt_adds_the_status_on_request(monkeypatch, capsys, options, answers, readable, expected):
    def status(_session, config, *_arguments, **_options):
        if not readable:
            raise HaError("statement_failed", "lost connection")
        return {"config": config}

    monkeypatch.setattr("sys.stdin", io.StringIO("\n"))
    monkeypatch.setattr(local.local_account, "adopt", lambda *_arguments, **_options: {"answers": answers})
    monkeypatch.setattr(local, "read_client_options", dict)
    monkeypatch.setattr(local, "connect", lambda *_arguments: io.StringIO())
    monkeypatch.setattr(local, "status", status)
    assert local.main(["adopt", *options]) == 0
    printed = json.loads(capsys.readouterr().out)
    assert (printed["answers"], printed.get("status")) == (answers, expected)
