# SPDX-License-Identifier: GPL-3.0-or-later
"""No supported release of PyMySQL logs in without TLS. A witness stands in for the server."""

from __future__ import annotations

import contextlib
import os
import subprocess
import sys

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import wire

from tests import prerequisites

from .conftest import PASSWORD
from .test_service import Running

CLIENT = """import sys, pymysql
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import ConnectFailed, Login, Session
# PyMySQL 1.0.2 can send 250 bytes of attributes. A failover on a host with the longest name has this program name.
program, login = "x" * 127, Login("control", input(), ca=sys.argv[2])
try:
    session = Session.connect("w", "127.0.0.1", int(sys.argv[1]), login, within=30, program=program)
    attributes = {**session._connection._connect_attrs, "_pid": "4194304"}
    assert sum(len(name + value) + 2 for name, value in attributes.items()) <= 250
    print("connected", pymysql.__file__)
except ConnectFailed as error:
    print(error.kind, pymysql.__file__)
"""


@pytest.mark.parametrize("release", ["", prerequisites.OLDEST_PYMYSQL, pytest.param("1.1.1", marks=pytest.mark.long)])
def test_login_uses_tls_or_fails(config, monkeypatch, tmp_path_factory, release):
    place = prerequisites.pymysql(release) if release else tmp_path_factory.mktemp("pymysql")
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join([str(place), *sys.path])}

    def log_in(ca):
        command = [sys.executable, "-c", CLIENT, str(running.port), ca]
        result, library = subprocess.check_output(command, input=PASSWORD, env=environment, text=True).split()
        assert library.startswith(str(place)) == bool(release)
        return result

    with contextlib.closing(Running(config)) as running:
        assert [log_in(""), log_in(config.login.ca)] == ["connected"] * 2
        monkeypatch.setattr(wire, "_CAPABILITIES", wire._CAPABILITIES & ~wire._SSL)
        assert [log_in(""), log_in(config.login.ca)] == ["tls_failed"] * 2
