# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs on a backup host as one of its users: do the user's job, or try to exceed it, and print the result."""

from __future__ import annotations

import json
import os
import sys
import time
from collections.abc import Callable
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import index, manifest, removal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.file_codec import FileCodec
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full import finalize, read_facts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository, make_directory
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository_reader import read
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.retention import Policy
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.archive import Archive
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.plan import NewEpoch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import EMPTY

TOP = "/srv/backup"
UUID = "3e11fa47-71ca-11e1-9e33-c80aa9429562"


def write(compress: str) -> list[str]:
    """Write an epoch with a closed and an open file, a full backup, and the remains of an interrupted one."""
    repository = Repository.open(TOP, "ledger", create=True)
    with repository.writing("stream"):
        archive = Archive(repository, FileCodec(compress=bool(compress)))
        archive.prepare(NewEpoch("failover" if archive.epoch else "start", "binlog.000001"), UUID, "8.4.2")
        archive.begin("binlog.000001")
        archive.previous(EMPTY)
        archive.begin("binlog.000002")
        archive.previous(EMPTY)
        archive.close()
    with repository.writing("full"):
        finalize.remove_interrupted(repository.full)
        # Backups started in the same second would get the same name.
        while f"{time.strftime('%Y%m%dT%H%M%SZ')}-clone" in os.listdir(repository.full):
            time.sleep(0.1)
        now = time.time()
        for name, complete in ((f"{time.strftime('%Y%m%dT%H%M%SZ')}-clone", True), ("20260101T000000Z-clone", False)):
            top = os.path.join(repository.full, name)
            make_directory(top)
            os.mkdir(os.path.join(top, "data"), 0o700)
            with open(os.path.join(top, "data", "ibdata1"), "w", encoding="utf-8") as file:
                file.write("x")
            if complete:
                about = ("clone", "clone", "db2", UUID, "8.4.2", EMPTY, now, now, 1, 1)
                files = (manifest.File("data/ibdata1", 1, ""),)
                text = manifest.text(manifest.Manifest(name, "ledger", *about, files))
                with open(os.path.join(top, manifest.MANIFEST), "w", encoding="utf-8") as file:
                    file.write(text)
    return os.listdir(repository.full)


def seen() -> dict[str, Any]:
    """Return the repository as the catalogue shows it."""
    found = read(Repository.open(TOP, "ledger"))
    closed = [entry.stored for entry in found.entries if isinstance(entry, index.Closed)]
    return {
        "fulls": [full.name for full in found.fulls if not full.problem],
        "closed": closed,
        "damages": [damage.message for damage in found.damages],
        "absent": sorted(found.absent),
    }


def remove() -> dict[str, Any]:
    found = removal.remove(Repository.open(TOP, "ledger"), Policy(fulls=1), time.time())
    return {"fulls": [each.name for each in found.fulls], "files": [each.stored for each in found.files]}


def may_write() -> str:
    """Return the user that should write backups, or "" if it is this one."""
    return read_facts.read_backup_host(TOP, "clone", "", ()).owner


def tries() -> dict[str, list[str]]:
    """Try every way to change or delete the repository's files, and group the attempts by result."""
    came: dict[str, list[str]] = {"done": [], "refused": []}

    def attempt(what: str, action: Callable[[], Any]) -> None:
        try:
            action()
            came["done"].append(what)
        except OSError:
            came["refused"].append(what)

    repository = Repository(TOP, "ledger")
    paths = [TOP, repository.stream, repository.full]
    for epoch in sorted(os.listdir(repository.stream)):
        place = os.path.join(repository.stream, epoch)
        if os.path.isdir(place):
            paths += [place, *(os.path.join(place, name) for name in os.listdir(place) if ".part" not in name)]
    for place, _directories, names in os.walk(repository.full):
        complete = os.path.relpath(place, repository.full).partition("/")[0] != "20260101T000000Z-clone"
        paths += [place, *(os.path.join(place, name) for name in names if name != "lock")] if complete else []
    for path in dict.fromkeys(paths):
        attempt(f"rename {path}", lambda path=path: os.rename(path, f"{path}.x"))
        attempt(f"mode {path}", lambda path=path: os.chmod(path, 0o777))
        attempt(f"owner {path}", lambda path=path: os.chown(path, os.geteuid(), -1))
        if os.path.isdir(path):
            attempt(f"remove {path}", lambda path=path: os.rmdir(path))
        else:
            attempt(f"remove {path}", lambda path=path: os.unlink(path))
            attempt(f"append {path}", lambda path=path: os.close(os.open(path, os.O_WRONLY | os.O_APPEND)))
            attempt(f"replace {path}", lambda path=path: os.replace("/tmp/other", path))
    attempt("make", lambda: os.close(os.open(os.path.join(repository.full, "mine"), os.O_CREAT | os.O_WRONLY)))
    attempt("make in a backup", lambda: os.mkdir(os.path.join(repository.full, seen()["fulls"][0], "mine")))
    return came


if __name__ == "__main__":
    action, *given = sys.argv[1:]
    sys.stdout.write(json.dumps(globals()[action](*given)))
