# SPDX-License-Identifier: GPL-3.0-or-later
"""Reading a host: files, commands and packages."""

from __future__ import annotations

import hashlib
import sys

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.host import programs
from ansible_collections.lossless.mysql_ha.plugins.module_utils.host.facts import Request, gather


def test_files(tmp_path):
    (tmp_path / "a/b").mkdir(parents=True)
    file, missing = tmp_path / "a/b/hook.py", f"{tmp_path}/missing"
    file.write_text("text")
    file.chmod(0o755)
    both = [str(file), missing]
    found = gather(Request([*both, str(tmp_path)], both, both, [f"{tmp_path}/**/*.py", missing]))
    assert [tuple(each.values()) for each in found["paths"].values()] == [(True, True), (False, False), (True, False)]
    assert found["contents"] == {str(file): "text", missing: ""}
    assert found["checksums"] == {str(file): hashlib.sha256(b"text").hexdigest()}
    assert found["last_change"] == file.stat().st_ctime


def test_a_draft_exists_only_while_the_commands_run(tmp_path):
    draft = f"{tmp_path}/a $HOME; draft"
    commands = {"read": ["cat", draft], "fails": ["false"], "absent": ["no-such-program", 1]}
    found = gather(Request(commands=commands, drafts={draft: "text\n"}))["commands"]
    assert found["read"] == {"rc": 0, "stdout": "text", "stderr": ""} and found["fails"]["rc"] == 1
    assert found["absent"]["rc"] == 127 and "no-such-program" in found["absent"]["stderr"]
    assert not list(tmp_path.iterdir())


def test_a_command_as_one_string_is_refused():
    with pytest.raises(HaError, match="the command version is not a list"):
        gather(Request(commands={"version": "mysqld --version"}))


def test_a_command_that_hangs_is_killed():
    assert programs.run([sys.executable, "-c", "import signal; signal.pause()"], timeout=0.2).rc == 124


@pytest.mark.parametrize(
    ("tools", "missing"),
    [
        ({"dpkg-query": "case $5 in a) echo installed;; b) echo not-installed;; *) exit 1;; esac"}, ["b", "c"]),
        ({"rpm": 'test "$4" = b'}, ["a", "c"]),
    ],
)
def test_missing_packages(tmp_path, monkeypatch, tools, missing):
    for name, script in tools.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{script}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    assert gather(Request(packages=["a", "b", "c"]))["missing_packages"] == missing
