# SPDX-License-Identifier: GPL-3.0-or-later
"""When MySQL Shell is used and with which arguments, using a script that replays Shell's observed output."""

from __future__ import annotations

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.group import admin_api
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import Member

GRANTED = "GRANT REPLICATION SLAVE, CREATE USER ON *.* TO `g`@`%`"


@pytest.fixture
def shell(tmp_path):
    def make_shell(script):
        path = tmp_path / "mysqlsh"
        path.write_text(f"#!/bin/sh\ncd {tmp_path}\n{script}\n")
        path.chmod(0o700)
        return str(path)

    return make_shell


@pytest.mark.parametrize(
    ("version", "name", "option", "expected"),
    [
        ("9.7.0", "ledger", " WITH GRANT OPTION", ""),
        ("8.4.8", "ledger", " WITH GRANT OPTION", "its version is 8.4.8, but the servers run 9.7.4"),
        ("9.7.0", "--force", " WITH GRANT OPTION", "it does not accept the cluster name --force"),
        ("9.7.0", "ledger", "", "its account needs CREATE USER, REPLICATION SLAVE, GRANT OPTION"),
    ],
)
def test_shell_is_used_only_with_a_suitable_version_name_and_account(version, name, option, expected):
    program = f"mysqlsh   Ver {version} for Linux on x86_64 - for MySQL 9.7.4"
    assert admin_api.unfit(program, "9.7.4", name, [GRANTED + option]) == expected


def adopt(program):
    admin_api.adopt(program, "ledger", Member("db1", "db1.example"), Login("g", "canary \xe4", "/ca.pem"), "%", True)


def test_password_is_passed_on_standard_input_only(shell, tmp_path):
    adopt(shell('cat >typed; echo "$@" >told; env >>told'))
    told = (tmp_path / "told").read_text()
    assert (tmp_path / "typed").read_text() == "canary \xe4\n" and "canary" not in told
    assert "--ssl-mode=VERIFY_IDENTITY --ssl-ca=/ca.pem" in told


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        ("""echo '{"info":"x"}'; echo '{"error":"No quorum"}'; exit 1""", r"No quorum \(status 1"),
        ("""echo '{"error":{"code":1045,"message":"Access denied"}}' >&2; exit 1""", r": Access denied \("),
        ("kill -9 $$", "status -9"),
    ],
)
def test_failure_includes_the_shell_error_message(shell, script, expected):
    with pytest.raises(HaError, match=expected):
        adopt(shell(script))
