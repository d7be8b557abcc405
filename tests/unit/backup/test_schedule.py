# SPDX-License-Identifier: GPL-3.0-or-later
"""Scheduled full backups: each result is recorded and reported, and a success clears earlier failures."""

from __future__ import annotations

import fcntl
import json
from pathlib import Path
from types import SimpleNamespace
from typing import Any, Optional

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup import schedule
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.catalogue import catalogue
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full import config, run, service
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.full.plan import BackupPlan, Program
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository import Repository
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.repository_reader import read
from ansible_collections.lossless.mysql_ha.plugins.module_utils.backup.schedule import Failed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.service_runner import EXIT_CONFIG

BEGAN = [schedule.began("clone", at) for at in (100, 200, 300, 400)]
TAKEN = schedule.ended(150, "20260101T000000Z-clone")
FULL_DISK = schedule.failed(250, "disk_space_short", "no room", "Make some.")


@pytest.mark.parametrize(
    ("lines", "at_work", "found"),
    [
        ([], False, None),
        ([BEGAN[0], TAKEN], False, None),
        ([BEGAN[0]], True, None),
        ([BEGAN[0]], False, (100, 100, 1, "backup_interrupted")),
        ([BEGAN[0], TAKEN, BEGAN[1], FULL_DISK], False, (200, 200, 1, "disk_space_short")),
        ([BEGAN[0], BEGAN[1], FULL_DISK], False, (100, 200, 2, "disk_space_short")),
        # A running backup has not cleared the earlier failures yet.
        ([BEGAN[0], FULL_DISK, BEGAN[1]], True, (100, 100, 1, "disk_space_short")),
        ([BEGAN[0], FULL_DISK, BEGAN[1], BEGAN[2]], False, (100, 300, 3, "backup_interrupted")),
        ([BEGAN[0], FULL_DISK, BEGAN[1], TAKEN], False, None),
    ],
)
def test_failure_reports_start_time_and_reason(
    lines: list[str], at_work: bool, found: Optional[tuple[float, float, int, str]]
) -> None:
    said = schedule.current_failure("nightly", lines, at_work=at_work)
    assert (said and (said.since, said.at, said.times, said.code)) == found
    assert said is None or said.next_step


def settings(directory: Path, **changes: Any) -> str:
    path = directory / "full.json"
    given = {
        "schedule": "nightly",
        "cluster": "ledger",
        "directory": str(directory / "r"),
        "members": [{"name": "db1", "host": "10.0.0.11"}],
        "user": "lossless_backup",
        "password": "canary",
        **changes,
    }
    path.write_text(json.dumps(given))
    path.chmod(0o600)
    return str(path)


def failed(directory: Path) -> tuple[Failed, ...]:
    """Return the failed schedules as the catalogue reports them."""
    return catalogue(read(Repository.open(str(directory / "r"))), 15, 0.0).failed


def test_failure_is_recorded_and_cleared_by_next_success(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    outcomes: list[Any] = []

    def back_up(*_given: Any) -> Any:
        assert not failed(tmp_path) or failed(tmp_path)[0].code != schedule.KILLED, "it is still running"
        outcome = outcomes.pop(0)
        if isinstance(outcome, HaError):
            raise outcome
        made = SimpleNamespace(name=outcome, source="db2", size=7, tables=())
        return SimpleNamespace(warnings=("the source is the primary",)), made

    monkeypatch.setattr(run, "back_up", back_up)
    late = HaError("source_behind", "db2 is late", next_step="Fix its replication.")
    slept: list[float] = []
    loaded = config.load(settings(tmp_path, tries=2))
    outcomes += [late, late]
    with pytest.raises(HaError, match="db2 is late"):
        service.take(loaded, lambda _line: None, slept.append)
    assert len(slept) == 1
    (said,) = failed(tmp_path)
    assert (said.schedule, said.method, said.code, said.times) == ("nightly", "clone", "source_behind", 1)
    assert (said.why, said.next_step) == ("db2 is late", "Fix its replication.")
    assert (Path(tmp_path) / "r/full/schedule-nightly.jsonl").stat().st_mode & 0o777 == 0o640
    outcomes += [late, "20260101T000000Z-clone"]
    service.take(loaded, lambda _line: None, slept.append)
    assert not failed(tmp_path) and not outcomes
    outcomes.append(late)
    assert service.main(["--config", settings(tmp_path, tries=1)]) == 1
    assert "[source_behind]" in capsys.readouterr().err and len(failed(tmp_path)) == 1


def test_killed_backup_is_distinguished_from_running_one(tmp_path: Path) -> None:
    repository = Repository.open(str(tmp_path / "r"), "ledger", create=True)
    path = Path(repository.full) / schedule.file_of("nightly")
    path.write_text(BEGAN[0])
    with path.open() as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        assert not failed(tmp_path)
    assert failed(tmp_path)[0].code == schedule.KILLED
    path.write_text("[]\n")
    assert [damage.part for damage in read(repository).damages] == ["full/schedule-nightly.jsonl"]


def test_dry_run_prints_plan(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(run, "plan", lambda *_given: BackupPlan("clone", "db2", 5_000_000, Program(), ("it is late",)))
    assert service.main(["--dry-run", "--config", settings(tmp_path)]) == 0
    assert capsys.readouterr().out == "back up db2 by clone, 4.8 MiB\nit is late\n"
    assert not (tmp_path / "r").exists()


@pytest.mark.parametrize(
    ("changes", "line"),
    [
        ({"method": "mysqlpump"}, "method must be one of"),
        ({"schedule": "../x"}, "schedule must consist of"),
        ({"threads": 0}, "threads must be at least 1"),
        ({"members": []}, "members is empty"),
        ({"program": "mysqld"}, "program must be an absolute path"),
        ({"on_calendar": "daily"}, "unknown key 'on_calendar'"),
    ],
)
def test_invalid_configuration_takes_no_backup(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], changes: dict[str, Any], line: str
) -> None:
    assert service.main(["--config", settings(tmp_path, **changes)]) == EXIT_CONFIG
    said = capsys.readouterr().err
    assert line in said and "canary" not in said and not (tmp_path / "r").exists()
