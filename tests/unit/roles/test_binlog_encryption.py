# SPDX-License-Identifier: GPL-3.0-or-later
"""What the role server derives from binlog_encryption."""

from __future__ import annotations

import pytest
from ansible.template import trust_as_template

from .rendering import evaluated, tasks, variable


@pytest.mark.parametrize(
    ("settings", "elsewhere", "expected"),
    [
        ({}, "--binlog_encryption=OFF", False),
        ({}, "--binlog-encryption=on\n--port=1", True),
        ({"binlog_encryption": True}, "", True),
        ({"loose-binlog-encryption": None}, "", True),
        ({"binlog_encryption": "OFF"}, "", False),
        ({"binlog_encryption": 1, "source_verify_checksum": False}, "", False),
    ],
)
def test_checksums_are_verified_with_encryption_unless_the_operator_decides(settings, elsewhere, expected):
    given = {"server_settings": settings, "__server_print_defaults": {"stdout": elsewhere}}
    assert variable("server", "__server_verifies_binlog", **given) is expected


@pytest.mark.parametrize(
    ("manifest", "options", "expected"),
    [(False, "--port=1", False), (True, "", True), (False, "--early-plugin-load=keyring_okv.so", True)],
)
def test_encryption_needs_a_keyring(manifest, options, expected):
    task = tasks("server", "binlog_encryption")["Binlog encryption | Require a keyring"]
    given = {
        "__server_manifests": {"results": [{"stat": {"exists": manifest}}]},
        "__server_print_defaults": {"stdout": options},
    }
    assert (
        evaluated("server", trust_as_template("{{ " + task["ansible.builtin.assert"]["that"] + " }}"), given)
        is expected
    )
