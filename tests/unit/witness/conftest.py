# SPDX-License-Identifier: GPL-3.0-or-later
"""A witness's configuration, in a temporary directory."""

from __future__ import annotations

import json
import subprocess

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness import accounts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.witness.config import Config

PASSWORD = "pä'ss\\%s"


@pytest.fixture(scope="session")
def credentials(tmp_path_factory):
    """A directory with a certificate for loopback, and one account for each role, named after it."""
    place = tmp_path_factory.mktemp("witness")
    subprocess.run(
        ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2", "-subj", "/CN=witness"]
        + ["-addext", "subjectAltName=IP:127.0.0.1", "-keyout", place / "key.pem", "-out", place / "ca.pem"],
        check=True,
        capture_output=True,
    )
    roles = (accounts.CONTROL, accounts.KEEPER, accounts.MONITOR, accounts.REJOIN, accounts.REPLICATION)
    wanted = [{"user": role, "role": role, "password": PASSWORD} for role in roles]
    (place / "accounts.json").write_text(json.dumps(accounts.updated([], wanted, keep_old=False)))
    return place


@pytest.fixture
def config(credentials, tmp_path):
    ca, key, stored = (str(credentials / name) for name in ("ca.pem", "key.pem", "accounts.json"))
    return Config(7, 1 << 20, str(tmp_path), stored, Login("keeper", PASSWORD, ca=ca), ca, key, 0, "127.0.0.1")
