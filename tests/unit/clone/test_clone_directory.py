# SPDX-License-Identifier: GPL-3.0-or-later
"""Cloning into a directory: what counts as a clone, the reasons to refuse, and the durable clone record."""

from __future__ import annotations

import dataclasses
import json
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone import directory as clone_directory
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone import directory_plan as clone_directory_plan
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.directory import (
    inspect_target,
    read_record,
    record_path,
    write_record,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.directory_plan import (
    CreateClone,
    Present,
    TargetDirectory,
    WaitForClone,
    decide,
)
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.plan import CloneFacts
from ansible_collections.lossless.mysql_ha.plugins.module_utils.clone.progress import Progress, Stage
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.refusal import Refusal
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.state import ServerState

UUID = "00000003-0000-0000-0000-000000000000"
DONOR = ServerState("db3", UUID, 3, "8.4.6", GtidSet.parse(f"{UUID}:1-9"))
FACTS = CloneFacts(
    variables={"max_allowed_packet": str(64 << 20), "datadir": "/d"}, plugins=frozenset({"clone"}), data=1
)
RECORD = {"format": 1, "state": "complete", "donor": "db3", "donor_uuid": UUID, "files": 4, "bytes": 100}
FREE = TargetDirectory(server_uuid=UUID, free=1 << 40)
THERE = TargetDirectory(server_uuid=UUID, exists=True, record=RECORD, files=4, bytes=100)
PATH = "/srv/copy"


def test_directory_clone_is_idempotent() -> None:
    assert decide(DONOR, FACTS, PATH, FREE) == CreateClone(1)
    assert decide(DONOR, FACTS, PATH, THERE) == Present(RECORD)


REFUSED: dict[str, tuple[dict[str, Any], TargetDirectory, str]] = {
    "not_on_donors_host": ({}, dataclasses.replace(FREE, server_uuid="another"), PATH),
    "directory_not_absolute": ({}, FREE, "srv/copy"),
    "directory_in_datadir": ({}, dataclasses.replace(FREE, inside=True), PATH),
    "directory_parent_missing": ({}, dataclasses.replace(FREE, parent=False), PATH),
    "clone_plugin_missing": ({"plugins": frozenset()}, FREE, PATH),
    "clone_in_progress": ({"running": True}, FREE, PATH),
    "max_allowed_packet_small": ({"variables": {"max_allowed_packet": "1024"}}, FREE, PATH),
    "tables_not_innodb": ({"not_innodb": ("a.b (CSV)",)}, FREE, PATH),
    "clone_incomplete": ({"clone": Progress("Failed", stages=(Stage("DROP DATA", "Completed"),))}, FREE, PATH),
    "disk_space_short": ({}, dataclasses.replace(FREE, free=1), PATH),
    "directory_not_a_clone": ({}, dataclasses.replace(THERE, record=None), PATH),
    "clone_unfinished": ({}, dataclasses.replace(THERE, record=dict(RECORD, state="begun")), PATH),
    "directory_of_another_donor": ({}, dataclasses.replace(THERE, record=dict(RECORD, donor_uuid="x")), PATH),
    "clone_changed": ({}, dataclasses.replace(THERE, bytes=101), PATH),
}


@pytest.mark.parametrize("code", REFUSED)
def test_each_refusal_reason_is_reported(code: str) -> None:
    facts, place, path = REFUSED[code]
    verdict = decide(DONOR, dataclasses.replace(FACTS, **facts), path, place)
    assert isinstance(verdict, Refusal) and verdict.codes == (code,)
    assert all(reason.next_step for reason in verdict.reasons)


def test_all_refusal_reasons_are_reported_together() -> None:
    facts = dataclasses.replace(FACTS, plugins=frozenset(), running=True, not_innodb=("a.b (CSV)",))
    verdict = decide(DONOR, facts, "copy", TargetDirectory(parent=False, inside=True))
    assert isinstance(verdict, Refusal) and len(verdict.codes) == 7


def test_running_clone_is_waited_for_only_if_it_is_this_one() -> None:
    at_work = dataclasses.replace(FACTS, local_running=True)
    begun = dataclasses.replace(THERE, record=dict(RECORD, state="begun"))
    assert decide(DONOR, at_work, PATH, begun) == WaitForClone()
    other = decide(DONOR, at_work, PATH, FREE)
    assert isinstance(other, Refusal) and other.codes == ("clone_in_progress",)


# --- files -----------------------------------------------------------------------------------------------------------
def test_record_is_atomic_private_and_readable(tmp_path: Path) -> None:
    path = str(tmp_path / "copy")
    write_record(path, RECORD)
    write_record(path, dict(RECORD, files=5))
    assert read_record(path) == dict(RECORD, files=5)
    assert (tmp_path / "copy.clone.json").stat().st_mode & 0o777 == 0o600
    assert [p.name for p in tmp_path.iterdir()] == ["copy.clone.json"], "nothing half is left"
    assert record_path(path + "/") == record_path(path)


def test_invalid_record_is_ignored(tmp_path: Path) -> None:
    path = str(tmp_path / "copy")
    assert read_record(path) is None
    for text in ("{", "[]", json.dumps({"format": 99})):
        Path(record_path(path)).write_text(text)
        assert read_record(path) is None


def test_failed_record_write_raises_and_keeps_the_old_record(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = str(tmp_path / "copy")
    write_record(path, RECORD)

    def full(_handle: int) -> None:
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(clone_directory.os, "fsync", full)
    with pytest.raises(HaError) as caught:
        write_record(path, dict(RECORD, files=5))
    assert caught.value.code == "record_unwritable" and read_record(path) == RECORD
    assert [p.name for p in tmp_path.iterdir()] == ["copy.clone.json"]


def test_target_directory_is_inspected(tmp_path: Path) -> None:
    data = tmp_path / "data"
    data.mkdir()
    (data / "auto.cnf").write_text(f"[auto]\nserver-uuid={UUID.upper()}\n")
    copy = tmp_path / "copy"
    empty = inspect_target(str(copy), str(data))
    assert (empty.server_uuid, empty.parent, empty.exists, empty.inside) == (UUID, True, False, False)
    assert empty.free > 0
    copy.mkdir()
    (copy / "ibdata1").write_bytes(b"x" * 7)
    write_record(str(copy), RECORD)
    seen = inspect_target(str(copy), str(data))
    assert (seen.exists, seen.files, seen.bytes, seen.record) == (True, 1, 7, RECORD)
    assert inspect_target(str(data / "sub"), str(data)).inside
    assert inspect_target(str(tmp_path / "no" / "copy"), str(data)).parent is False
    assert inspect_target(str(copy), str(tmp_path / "elsewhere")).server_uuid == ""


def test_record_formats_agree() -> None:
    assert RECORD["format"] == clone_directory_plan.FORMAT and RECORD["state"] == clone_directory_plan.COMPLETE
