# SPDX-License-Identifier: GPL-3.0-or-later
"""No supported release of PyMySQL logs in without TLS. A witness stands in for the server."""

from __future__ import annotations

import contextlib
import os
import subprocess
import sys

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import wire

from .conftest import PASSWORD
from .test_service import Running

CLIENT = """import sys, pymysql
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import ConnectFailed, Login, Session
try:
    Session.connect("w", "127.0.0.1", int(sys.argv[1]), Login("control", input(), ca=sys.argv[2]), within=30)
    print("connected", pymysql.__file__)
except ConnectFailed as error:
    print(error.kind, pymysql.__file__)
"""


@pytest.mark.parametrize("release", ["", "1.0.2", pytest.param("1.1.1", marks=pytest.mark.long)])
def test_login_uses_tls_or_fails(config, monkeypatch, tmp_path_factory, release):
    place = tmp_path_factory.mktemp("pymysql")
    if release:
        subprocess.run(
            [sys.executable, "-m", "pip", "install", "-qq", f"--target={place}", f"PyMySQL=={release}"], check=True
        )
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
