# SPDX-License-Identifier: GPL-3.0-or-later
"""The binlog archiver on a real server, while encryption is turned on and the key is rotated."""

from __future__ import annotations

import base64
import os
import pwd
import signal
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import key_install
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.file_codec import read_chunks, read_key
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.stream.verify import verified
from test_binlog_stream import ACCOUNT, IN_USE, PASSWORD, USER, source_file, until_has, writing

from harness.streaming import Service

pytestmark = pytest.mark.long


def test_archive_matches_source_across_key_changes_and_kills(lossless: Any, tmp_path: Path) -> None:
    primary = lossless.servers[0]
    primary.sql(*ACCOUNT)
    members, key_file = [("s1", primary.address, 3306)], str(tmp_path / "backup.key")
    keys = [base64.b64encode(os.urandom(32)).decode() for _each in range(3)]
    directory, owner = str(tmp_path / "repository"), pwd.getpwuid(os.geteuid()).pw_name

    def install(count: int) -> key_install.Report:
        request = key_install.Request(directory, key_file, owner, keys[count - 1], keys[: count - 1])
        return key_install.install(request, check_only=False)

    with writing(primary):
        for count in range(len(keys) + 1):
            service = Service(tmp_path, members, USER, PASSWORD, compress=True, key_file=key_file if count else "")
            with service:
                until_has(service, primary)
                primary.sql("FLUSH BINARY LOGS", "INSERT INTO app.t (text) VALUES ('in the open file')")
                until_has(service, primary)
                if count < len(keys):
                    assert install(count + 1).values["restart_archiver"]
                service.end(signal.SIGKILL)
    with service:
        primary.sql("INSERT INTO app.t (text) VALUES ('last')")
        until_has(service, primary)

    report = install(len(keys))
    assert not report.changes and not report.warnings and not report.values["restart_archiver"]
    assert len(report.values["encryption_keys"]) == len(keys)
    assert verified(directory, key_file)["files"] > len(keys)
    assert [each["reason"] for each in service.entries("epoch")] == ["start"]
    for path in service.files():
        here = bytearray(b"".join(read_chunks(str(path), read_key(key_file), unfinished=".part" in path.name)))
        there = bytearray(source_file(primary, ".".join(path.name.split(".")[:2]))[: len(here)])
        here[IN_USE] = there[IN_USE] = b"\0"
        assert here == there and not path.name.endswith(".part"), path
