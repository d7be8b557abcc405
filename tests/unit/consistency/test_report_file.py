# SPDX-License-Identifier: GPL-3.0-or-later
"""Report files: atomic writes, private modes and retention."""

from __future__ import annotations

import dataclasses
import json
import os
import stat
from pathlib import Path

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.report import files as report_file
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.report.files import ReportDestination
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.files import durable_file
from hypothesis import given
from hypothesis import strategies as st

from . import reports


@pytest.fixture()
def place(tmp_path: Path) -> ReportDestination:
    (tmp_path / "prom").mkdir()
    return ReportDestination(str(tmp_path / "a" / "reports"), "ledger", "whole", str(tmp_path / "prom"), keep=2)


def mode_of(path: str | Path) -> int:
    return stat.S_IMODE(os.stat(path).st_mode)


def test_all_files_are_written_and_only_metrics_are_public(place: ReportDestination) -> None:
    report = reports.rich()
    old = os.umask(0)
    try:
        written = report_file.write(report, place)
    finally:
        os.umask(old)
    assert json.loads(Path(written.json).read_text()) == json.loads(json.dumps(report))
    assert "Not passed" in Path(written.page).read_text(encoding="utf-8")
    assert "mysql_ha_consistency_passed" in Path(written.metrics).read_text()
    assert sorted(os.listdir(place.directory)) == [
        "ledger-whole-20261128T020005Z.html",
        "ledger-whole-20261128T020005Z.json",
        "ledger-whole.html",
        "ledger-whole.json",
    ]
    assert {mode_of(Path(place.directory, name)) for name in os.listdir(place.directory)} == {0o640}
    assert mode_of(place.directory) == 0o750
    assert mode_of(written.metrics) == 0o644 and written.metrics.endswith("/mysql_ha_consistency-ledger-whole.prom")
    assert os.listdir(place.metrics_directory) == ["mysql_ha_consistency-ledger-whole.prom"]


def test_report_with_malicious_strings_round_trips(place: ReportDestination) -> None:
    report = {**reports.hostile(), "cluster": "ledger"}
    written = report_file.write(report, place)
    assert json.loads(Path(written.json).read_text(encoding="ascii")) == json.loads(json.dumps(report))


def test_last_pass_time_survives_a_failed_run(place: ReportDestination) -> None:
    assert report_file.last_passed(place) is None
    report_file.write(reports.passing(started_at=100.0), place)
    report_file.write({**reports.rich(), "started_at": 200.0}, place)
    report_file.write(reports.passing(started_at=300.0, finished=False), place)
    assert report_file.last_passed(place) == 100.0
    metrics_text = Path(place.metrics_directory, "mysql_ha_consistency-ledger-whole.prom").read_text()
    assert 'last_passed_run_timestamp_seconds{cluster="ledger",run="whole"} 100\n' in metrics_text
    assert 'mysql_ha_consistency_passed{cluster="ledger",run="whole"} 0\n' in metrics_text


@pytest.mark.parametrize("damaged", ["", "{", '"x"', "NaN", "true"])
def test_corrupt_last_pass_file_is_ignored(place: ReportDestination, damaged: str) -> None:
    os.makedirs(place.directory)
    Path(place.directory, "ledger-whole.passed").write_text(damaged)
    assert report_file.last_passed(place) is None


def test_retention_keeps_only_latest_reports_of_that_run(place: ReportDestination) -> None:
    other = dataclasses.replace(place, run="recent")
    report_file.write(reports.passing(started_at=1.0), other)
    kept = Path(place.directory, "ledger-whole-19690101T000000Z.txt")
    kept.write_text("somebody's own")
    for day in range(5):
        report_file.write(reports.passing(started_at=reports.NOW + 86400 * day), place)
    assert sorted(name for name in os.listdir(place.directory) if "whole-" in name) == [
        kept.name,
        *(f"ledger-whole-2026120{day}T020005Z.{kind}" for day in (1, 2) for kind in ("html", "json")),
    ]
    assert len([name for name in os.listdir(place.directory) if "recent-" in name]) == 2
    newest = json.loads(Path(place.directory, "ledger-whole.json").read_text())
    assert newest["started_at"] == reports.NOW + 4 * 86400


def test_failure_replaces_metrics_but_no_report(place: ReportDestination) -> None:
    report_file.write(reports.passing(), place)
    page = Path(place.directory, "ledger-whole.html").read_text(encoding="utf-8")
    report_file.write_failure(HaError("connect_refused", "no"), reports.NOW + 60, place)
    metrics_text = Path(place.metrics_directory, "mysql_ha_consistency-ledger-whole.prom").read_text()
    assert 'code="connect_refused"} 1\n' in metrics_text and "table_passed" not in metrics_text
    assert f'last_passed_run_timestamp_seconds{{cluster="ledger",run="whole"}} {int(reports.NOW)}\n' in metrics_text
    assert Path(place.directory, "ledger-whole.html").read_text(encoding="utf-8") == page
    report_file.write_failure(HaError("x", "no"), 1.0, dataclasses.replace(place, metrics_directory=""))


def test_write_error_is_raised_and_keeps_old_report(place: ReportDestination, monkeypatch: pytest.MonkeyPatch) -> None:
    report_file.write(reports.passing(), place)
    before = {name: Path(place.directory, name).read_text(encoding="utf-8") for name in os.listdir(place.directory)}

    def full(_handle: int, _data: bytes) -> None:
        raise OSError(28, "No space left on device")

    monkeypatch.setattr(durable_file, "_write", full)
    with pytest.raises(HaError) as caught:
        report_file.write({**reports.rich(), "started_at": reports.NOW}, place)
    assert caught.value.code == "report_unwritable" and "No space left" in caught.value.message
    for name, text in before.items():
        assert Path(place.directory, name).read_text(encoding="utf-8") == text


def fill_disk(monkeypatch: pytest.MonkeyPatch, where: str) -> None:
    """Make all writes below that directory fail with ENOSPC."""
    replace = durable_file.replace

    def full(path: str, text: str, *, mode: int) -> durable_file.DurableFile:
        if path.startswith(where):
            raise OSError(28, "No space left on device", path)
        return replace(path, text, mode=mode)

    monkeypatch.setattr(durable_file, "replace", full)


def metrics_text(place: ReportDestination) -> str:
    return Path(place.metrics_directory, "mysql_ha_consistency-ledger-whole.prom").read_text()


def test_metrics_have_verdict_even_if_report_is_unwritable(
    place: ReportDestination, monkeypatch: pytest.MonkeyPatch
) -> None:
    report_file.write(reports.passing(), place)
    assert 'mysql_ha_consistency_passed{cluster="ledger",run="whole"} 1\n' in metrics_text(place)
    fill_disk(monkeypatch, place.directory)
    with pytest.raises(HaError) as caught:
        report_file.write(reports.rich(), place)
    assert caught.value.code == "report_unwritable"
    assert 'mysql_ha_consistency_passed{cluster="ledger",run="whole"} 0\n' in metrics_text(place)
    assert 'verdict{cluster="ledger",run="whole",verdict="different"} 1\n' in metrics_text(place)


def test_unreplaceable_metrics_are_removed_and_report_is_written(
    place: ReportDestination, monkeypatch: pytest.MonkeyPatch
) -> None:
    report_file.write(reports.passing(), place)
    fill_disk(monkeypatch, place.metrics_directory)
    for _time in range(2):  # the second time there is no metrics file
        with pytest.raises(HaError) as caught:
            report_file.write(reports.rich(), place)
        assert caught.value.code == "report_unwritable" and caught.value.evidence["path"].endswith(".prom")
        assert os.listdir(place.metrics_directory) == []
        assert json.loads(Path(place.directory, "ledger-whole.json").read_text())["verdict"] == "different"
    with pytest.raises(HaError):
        report_file.write_failure(HaError("connect_refused", "no"), reports.NOW, place)


def test_unreadable_last_pass_file_does_not_block_metrics(place: ReportDestination, tmp_path: Path) -> None:
    report_file.write(reports.passing(), place)
    memory = Path(place.directory, "ledger-whole.passed")
    memory.unlink()
    memory.symlink_to(tmp_path / "elsewhere")
    with pytest.raises(HaError) as caught:
        report_file.write_failure(HaError("connect_refused", "no"), reports.NOW + 60, place)
    assert caught.value.code == "report_unwritable"
    assert 'code="connect_refused"} 1\n' in metrics_text(place) and "last_passed_run" not in metrics_text(place)
    with pytest.raises(HaError):
        report_file.write(reports.rich(), place)
    assert 'mysql_ha_consistency_passed{cluster="ledger",run="whole"} 0\n' in metrics_text(place)
    assert "table_passed" in metrics_text(place) and "last_passed_run" not in metrics_text(place)
    assert json.loads(Path(place.directory, "ledger-whole.json").read_text())["verdict"] == "different"


def test_symlink_in_place_of_a_file_is_not_followed(place: ReportDestination, tmp_path: Path) -> None:
    target = tmp_path / "precious"
    target.write_text("1\n")
    os.makedirs(place.directory)
    os.symlink(target, Path(place.directory, "ledger-whole.json"))
    os.symlink(target, Path(place.directory, "ledger-whole.passed"))
    with pytest.raises(HaError):
        report_file.last_passed(place)
    report_file.write(reports.passing(), place)
    assert target.read_text() == "1\n" and not Path(place.directory, "ledger-whole.json").is_symlink()


def test_a_directory_that_is_a_file_is_an_error(tmp_path: Path) -> None:
    (tmp_path / "f").write_text("")
    with pytest.raises(HaError) as caught:
        report_file.write(reports.passing(), ReportDestination(str(tmp_path / "f"), "ledger"))
    assert caught.value.code == "report_unwritable"


@given(st.lists(st.text(), min_size=2, max_size=2, unique=True))
def test_cluster_file_names_are_unique_and_stay_in_directory(names: list[str]) -> None:
    one, other = (ReportDestination("/r", name).name for name in names)
    # Ignore lone surrogates, which only Python can distinguish from their escapes.
    if names[0].encode("utf-8", "backslashreplace") != names[1].encode("utf-8", "backslashreplace"):
        assert one != other
    assert "/" not in one and not one.startswith(".") and one.isascii()


@pytest.mark.parametrize("run", ["", "a-b", "20261128T020005Z", "../x", "A", "a b"])
def test_invalid_run_name_is_rejected(run: str) -> None:
    with pytest.raises(HaError):
        report_file.write(reports.passing(), ReportDestination("/nowhere", "ledger", run))
