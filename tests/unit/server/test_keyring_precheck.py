# SPDX-License-Identifier: GPL-3.0-or-later
"""The role must never cut a server off from its master keys."""

from __future__ import annotations

import json

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import keyring
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.keyring_precheck import Facts, main, problems

OURS = {"manifest": json.loads(keyring.MANIFEST), "configuration": {"path": "/keys/file"}, "initialized": True}


@pytest.mark.parametrize(
    ("facts", "path", "expected"),
    [
        ({"initialized": True}, "/keys/file", ""),
        ({**OURS, "existing": ["/keys/file"]}, "/keys/file", ""),
        ({**OURS, "existing": ["/moved/file"]}, "/moved/file", ""),
        ({**OURS, "initialized": False}, "/keys/file", ""),
        ({}, "/data-keys/file", ""),
        ({}, "/data/file", "must not be in the data directory"),
        (OURS, "/keys/file", "/keys/file is missing"),
        ({**OURS, "existing": ["/keys/file", "/copy/file"]}, "/copy/file", "The master keys are in /keys/file"),
        ({"others": ["keyring_vault"]}, "/keys/file", "uses the keyring keyring_vault"),
        ({"manifest": {"read_local_manifest": True}}, "/keys/file", "loads other components"),
        ({"configuration": {"read_local_config": True}}, "/keys/file", "in another way"),
        ({"installed": False}, "/keys/file", "is not in /plugin"),
    ],
)
def test_problems(facts, path, expected):
    found = list(problems(Facts("/sbin/mysqld.my", "/plugin/keyring.cnf", **facts), path, "/data"))
    assert [expected in each for each in found] == [True] * bool(expected)


def test_manifest_is_read_and_written_beside_the_link_and_its_target(tmp_path, capsys):
    (tmp_path / "libexec").touch()
    (tmp_path / "sbin").symlink_to("libexec")
    (tmp_path / "libexec.my").write_text('{"components": "file://other"}')
    paths = {"mysqld": "sbin", "path": "keyring", "datadir": "data", "socket": "socket"}
    main([*(f"--{name}={tmp_path / path}" for name, path in paths.items()), "--", f"--plugin-dir={tmp_path}"])
    found = json.loads(capsys.readouterr().out)
    assert [each["path"] for each in found["files"][1:]] == [f"{tmp_path}/sbin.my", f"{tmp_path}/libexec.my"]
    assert "libexec.my loads other components" in found["problems"][-1]
