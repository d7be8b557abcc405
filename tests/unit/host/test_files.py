# SPDX-License-Identifier: GPL-3.0-or-later
"""Installing files: what changes, in which order, and what never appears in a diff."""

from __future__ import annotations

import errno
import os
import stat
import sys

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.host import files, programs
from ansible_collections.lossless.mysql_ha.plugins.module_utils.host.files import Entry, converge
from ansible_collections.lossless.mysql_ha.plugins.modules.mysql_host_files import install_files


def mode(path):
    return stat.S_IMODE(path.stat().st_mode)


def changed(*entries, dry=False):
    return [change.path for change in converge(entries, dry=dry)]


def test_check_mode_predicts_the_changes_and_a_second_run_makes_none(tmp_path):
    directory, file = tmp_path / "a/b", tmp_path / "a/b/c"
    entries = Entry(str(directory), "02770", "directory"), Entry(str(file), "0640", content="Köln\n")
    assert changed(*entries, dry=True) == [str(directory), str(file)] and not list(tmp_path.iterdir())
    umask = os.umask(0o077)
    try:
        assert changed(*entries) == [str(directory), str(file)]
    finally:
        os.umask(umask)
    assert (mode(tmp_path / "a"), mode(directory), mode(file)) == (0o755, 0o2770, 0o640)
    assert file.read_text(encoding="utf-8") == "Köln\n" and list(directory.iterdir()) == [file]
    before = file.stat().st_ctime_ns
    assert changed(*entries) == [] and file.stat().st_ctime_ns == before


def test_a_new_mode_keeps_the_modification_time(tmp_path):
    """A newer option file asks for a restart."""
    file = tmp_path / "my.cnf"
    file.write_text("a")
    os.utime(file, (1, 1))
    assert changed(Entry(str(file), "0600", content="a")) == [str(file)]
    assert (mode(file), file.stat().st_mtime) == (0o600, 1)


def test_the_diff_shows_content_but_no_secret(tmp_path):
    for name in ("open", "closed"):
        (tmp_path / name).write_text(f"old {name}\n")
    entries = [Entry(f"{tmp_path}/open", "0644", content="new open\n")]
    entries += [Entry(f"{tmp_path}/{name}", "0600", secret="new closed\n") for name in ("closed", "fresh")]
    changes = converge(entries, dry=False)
    shown = "".join(change.before + change.after for change in changes) + repr(entries)
    assert "old open" in shown and "new open" in shown and "old closed" not in shown and "new closed" not in shown
    assert all(change.before != change.after for change in changes) and len(changes) == 3
    assert (tmp_path / "closed").read_text() == "new closed\n"


def test_an_invalid_file_does_not_replace_the_old_one(tmp_path):
    file = tmp_path / "config"
    file.write_text("old")
    check = [sys.executable, "-c", "import sys; sys.exit(None if open(sys.argv[1]).read() == 'good' else 'line 1')"]
    with pytest.raises(HaError, match="was not installed: line 1"):
        changed(Entry(str(file), "0600", secret="bad", validate=check), Entry(f"{file}2", "0600", content=""))
    assert list(tmp_path.iterdir()) == [file] and file.read_text() == "old"
    assert changed(Entry(str(file), "0600", secret="good", validate=check)) == [str(file)]


@pytest.mark.parametrize("last", [{}, {"validate": ["false"]}])
def test_systemd_is_reloaded_once_before_the_next_file_even_if_that_fails(tmp_path, monkeypatch, last):
    units, option_file, reloads = tmp_path / "units", tmp_path / "my.cnf", []
    run = programs.run

    def record(argv):
        if argv[0] != "systemctl":
            return run(argv)
        reloads.append((len(list(units.iterdir())), option_file.exists()))
        return files.Ended(0)

    monkeypatch.setattr(files, "UNIT_DIRECTORY", str(units))
    monkeypatch.setattr(programs, "run", record)
    units.mkdir()
    (units / "b").write_text("")
    (units / "b").chmod(0o644)
    entries = [Entry(f"{units}/{name}", "0644", content="") for name in "abc"]
    entries.append(Entry(str(option_file), "0644", content="", **last))
    assert len(changed(*entries, dry=True)) == 3 and not reloads
    if last:
        with pytest.raises(HaError):
            changed(*entries)
    else:
        changed(*entries)
        changed(*entries)
    assert reloads == [(3, False)]


def test_a_file_is_not_replaced_if_its_selinux_context_cannot_be_kept(tmp_path, monkeypatch):
    def refuse(path, *_attribute):
        raise PermissionError(errno.EACCES, "Permission denied", path)

    file = tmp_path / "my.cnf"
    file.write_text("old")
    monkeypatch.setattr(os, "getxattr", lambda path, _name: b"mysqld_etc_t" if path == str(file) else b"etc_t")
    monkeypatch.setattr(os, "setxattr", refuse)
    with pytest.raises(HaError, match="Permission denied"):
        changed(Entry(str(file), "0644", content="new"))
    assert list(tmp_path.iterdir()) == [file] and file.read_text() == "old"


def test_existing_paths_only(tmp_path):
    tmp_path.chmod(0o1777)
    key = tmp_path / "key"
    entries = Entry(str(tmp_path), "0755", "any_directory"), Entry(str(key), "0640", "permissions")
    assert changed(*entries) == [] and mode(tmp_path) == 0o1777 and not key.exists()
    key.write_text("canary")
    (change,) = converge(entries, dry=False)
    assert mode(key) == 0o640 and key.read_text() == "canary" and "canary" not in repr(change)


def test_a_directory_may_be_a_symbolic_link(tmp_path):
    (tmp_path / "disk").mkdir(0o700)
    (tmp_path / "data").symlink_to("disk")
    changed(Entry(f"{tmp_path}/data", "0750", "directory"))
    assert (tmp_path / "data").is_symlink() and mode(tmp_path / "disk") == 0o750


@pytest.mark.parametrize(
    ("code", "wrong"),
    [
        ("invalid_entry", {"mode": "420", "content": ""}),  # YAML's 0644 without quotes
        ("invalid_entry", {"mode": "u+rw", "content": ""}),
        ("invalid_entry", {"mode": "0644"}),
        ("invalid_entry", {"mode": "0644", "content": "", "secret": ""}),
        ("invalid_entry", {"mode": "0755", "content": "", "state": "directory"}),
        ("unknown_owner", {"mode": "0644", "content": "", "owner": "no such user"}),
    ],
)
def test_bad_entries_are_refused_before_any_change(tmp_path, code, wrong):
    with pytest.raises(HaError) as refused:
        changed(Entry(f"{tmp_path}/first", "0644", content=""), Entry(f"{tmp_path}/second", **wrong))
    assert refused.value.code == code and not list(tmp_path.iterdir())


@pytest.mark.parametrize(("name", "said"), [("", "is not a file"), ("missing/file", "does not exist")])
def test_a_path_that_cannot_be_a_file_is_named(tmp_path, name, said):
    with pytest.raises(HaError, match=said):
        changed(Entry(str(tmp_path / name), "0644", content=""))


def test_module_reads_after_it_has_written(tmp_path):
    path = str(tmp_path / "file")
    entry = {"path": path, "mode": "0644", "content": "new"}
    read = {"contents": [path], "checksums": [], "commands": {"cat": ["cat", path]}}
    found = install_files({"files": [entry], "read": read}, False, print).values["found"]
    assert (found["contents"][path], found["commands"]["cat"]["stdout"]) == ("new", "new")
    assert install_files({"files": [entry], "read": None}, False, print).values == {"changed_paths": []}


def test_a_file_is_generated_once_unless_asked_again(tmp_path):
    key = tmp_path / "key"
    program = [sys.executable, "-c", "import secrets; print(secrets.token_hex())"]
    entry = Entry(str(key), "0600", generate=program)
    assert changed(Entry(str(key), "0600", generate=["false"]), dry=True) == [str(key)] and not key.exists()
    (change,) = converge([entry], dry=False)
    first = key.read_text()
    assert len(first) == 65 and first.strip() not in change.after and mode(key) == 0o600
    assert changed(entry) == []
    assert changed(Entry(str(key), "0640", generate=program)) and (key.read_text(), mode(key)) == (first, 0o640)
    assert changed(Entry(str(key), "0640", generate=program, regenerate=True)) and key.read_text() != first


def test_a_failed_generation_keeps_the_old_file(tmp_path):
    file = tmp_path / "cert.pem"
    file.write_text("old")
    program = [sys.executable, "-c", "print('half'); exit('no CA key')"]
    with pytest.raises(HaError, match="no CA key") as raised:
        changed(Entry(str(file), "0644", generate=program, regenerate=True))
    assert raised.value.code == "generation_failed" and file.read_text() == "old"


def test_any_content_creates_an_empty_file_and_keeps_an_existing_one(tmp_path):
    file = tmp_path / "keyring"
    assert changed(Entry(str(file), "0640", "any_content")) and file.read_text() == ""
    file.write_text("keys")
    assert changed(Entry(str(file), "0600", "any_content")) and (file.read_text(), mode(file)) == ("keys", 0o600)


@pytest.fixture
def link(tmp_path):
    """Return a function that makes an unprivileged user's link in that user's directory."""
    if os.geteuid():
        pytest.skip("needs root")
    (tmp_path / "private").mkdir(0o700)
    (tmp_path / "private/key").write_text("canary")
    (tmp_path / "service").mkdir()
    os.chown(tmp_path / "service", 1, 1)

    def make(target):
        (tmp_path / "service/link").symlink_to(f"../{target}")
        os.lchown(tmp_path / "service/link", 1, 1)
        return f"{tmp_path}/service/link"

    return make


@pytest.mark.parametrize(
    ("target", "below", "entry"),
    [
        ("private/key", "", {"state": "permissions"}),
        ("private/key", "", {"state": "any_content"}),
        ("private/key", "", {"content": "the diff would show the target"}),
        ("private", "", {"state": "directory"}),
        ("private", "/a/b", {"state": "directory"}),
        ("private", "/key", {"generate": ["true"]}),
        ("private", "/new", {"content": ""}),
    ],
)
def test_a_service_user_cannot_redirect_root_with_a_link(tmp_path, link, target, below, entry):
    with pytest.raises(HaError, match="unprivileged user's link"):
        changed(Entry(link(target) + below, "0777", owner="daemon", **entry))
    private = tmp_path / "private"
    assert [path.stat().st_uid for path in (private, *private.iterdir())] == [0, 0]


def test_a_hard_link_to_a_file_of_another_user_is_refused(tmp_path, link):
    os.link(tmp_path / "private/key", tmp_path / "service/key")
    with pytest.raises(HaError, match="unprivileged user's link"):
        changed(Entry(f"{tmp_path}/service/key", "0600", "permissions", owner="daemon"))


@pytest.mark.parametrize(("path", "owner"), [("private", 1), ("service/link", 0), ("service", 0)])
def test_a_link_is_followed_if_root_made_it_or_its_owner_has_the_target(tmp_path, link, path, owner):
    entry = Entry(link("private"), "0750", "directory")
    os.lchown(tmp_path / path, owner, owner)
    assert changed(entry) and mode(tmp_path / "private") == 0o750
