# SPDX-License-Identifier: GPL-3.0-or-later
"""Reading a host: files, commands, packages, and the digest of the library."""

from __future__ import annotations

import hashlib
import io
import sys
import tarfile

import pytest
from ansible_collections.lossless.mysql_ha.plugins.lookup import library_archive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.host import library, programs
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


@pytest.mark.parametrize(
    ("damage", "same"),
    [
        (lambda file: None, True),
        (lambda file: file.with_name("of_an_earlier_release.py").write_text(""), True),
        (lambda file: file.write_text("changed"), False),
        (lambda file: file.chmod(0o666), False),
        (lambda file: file.unlink(), False),
    ],
)
def test_the_digest_shows_whether_the_library_is_installed(tmp_path, damage, same):
    source, installed = tmp_path / "source", tmp_path / "installed"
    (source / "keeper").mkdir(parents=True)
    (source / "keeper/lease.py").write_text("code")
    assert library.installed_digest(str(installed)) == ""
    with tarfile.open(fileobj=io.BytesIO(library_archive.archive(source))) as archive:
        for member in (each for each in archive if each.isfile()):
            path = installed / member.name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(archive.extractfile(member).read())
            path.chmod(member.mode)
    damage(installed / library_archive.PREFIX / "keeper/lease.py")
    assert (library.installed_digest(str(installed)) == library.digest(library_archive.contents(source))) is same
