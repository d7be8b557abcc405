# SPDX-License-Identifier: GPL-3.0-or-later
"""The scheduled program: exit codes, log lines and written files."""

from __future__ import annotations

import dataclasses
import json
import os
import shutil
import signal
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency import config, program
from ansible_collections.lossless.mysql_ha.plugins.module_utils.consistency.run import Request
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.service_runner import EXIT_CONFIG, EXIT_TEMPFAIL
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services import service_log

from . import reports
from .test_consistency_config import SECRET, settings


class Run:
    """Runs the program with its own configuration and records its log lines."""

    def __init__(self, path: Path) -> None:
        (path / "prom").mkdir()
        self.path = path
        self.config = path / "whole.json"
        self.messages: list[tuple[int, str]] = []
        self.write(report_directory=str(path / "reports"), metrics_directory=str(path / "prom"))

    def write(self, **changes: Any) -> None:
        self.config.write_text(json.dumps(settings(**changes)))
        self.config.chmod(0o600)

    def __call__(self, answer: Mapping[str, Any] | HaError, *arguments: str) -> int:
        def comparing(_settings: config.Config, now: float, _progress: Callable[[str], None]) -> Mapping[str, Any]:
            assert now == reports.NOW
            if isinstance(answer, HaError):
                raise answer
            return answer

        return program.main(
            ["--config", str(self.config), *arguments],
            comparing,
            lambda: reports.NOW,
            lambda priority, text: self.messages.append((priority, text)),
        )

    @property
    def page(self) -> Path:
        return self.path / "reports" / "ledger-whole.html"

    @property
    def metrics(self) -> str:
        return (self.path / "prom" / "mysql_ha_consistency-ledger-whole.prom").read_text()


@pytest.fixture()
def run(tmp_path: Path) -> Run:
    return Run(tmp_path)


def test_sigterm_runs_cleanup(run: Run) -> None:
    """A snapshot stops a replica's applier, and an unhandled signal would leave it stopped."""
    let_go = []

    def comparing(_settings: config.Config, _now: float, _progress: Callable[[str], None]) -> Mapping[str, Any]:
        try:
            os.kill(os.getpid(), signal.SIGTERM)
            signal.sigtimedwait([], 5.0)
        finally:
            let_go.append(True)
        raise AssertionError("the signal was not handled")

    with pytest.raises(SystemExit) as ended:
        program.main(["--config", str(run.config)], comparing, lambda: reports.NOW, lambda priority, text: None)
    assert let_go == [True]
    assert ended.value.code == 128 + signal.SIGTERM


def test_pass_exits_0_and_logs_one_info_line(run: Run) -> None:
    assert run(reports.passing()) == 0
    assert run.messages == [
        (service_log.INFO, "ledger: All compared data is identical on db1, db2 and db3."),
        (service_log.INFO, f"report: {run.page}"),
    ]
    assert run.page.exists() and "passed{" in run.metrics


@pytest.mark.parametrize(
    "report",
    [
        reports.rich(),
        reports.passing(finished=False),
        reports.counted(reports.passing(tables=[], assertions=[])),
        reports.counted(reports.passing(tables=[reports.table(verdict="skipped")])),
        {},
    ],
)
def test_other_verdicts_exit_1_and_write_a_report(run: Run, report: dict[str, Any]) -> None:
    assert run(report) == program.NO_PASS
    assert run.page.exists() and run.messages[0][0] < service_log.INFO


def test_each_finding_is_logged_with_its_priority(run: Run) -> None:
    run(reports.rich())
    messages = {text.split(" ")[0]: priority for priority, text in run.messages}
    assert messages["different:"] == messages["schema_differs:"] == service_log.ERROR
    assert messages["lagging:"] == messages["unstable:"] == messages["skipped:"] == service_log.WARNING
    assert len(run.messages) == 15


def test_names_cannot_inject_log_lines(run: Run) -> None:
    run(reports.hostile())
    assert all(len(text.splitlines()) == 1 for _priority, text in run.messages)
    run(HaError("connect_refused", "a\n<0>b"))
    assert run.messages[-1][1] == "a\\n<0>b [connect_refused]"


@pytest.mark.parametrize(
    ("code", "ended"),
    [
        ("connect_refused", EXIT_TEMPFAIL),
        ("topology_no_answer", EXIT_TEMPFAIL),
        ("unknown_member", EXIT_CONFIG),
        ("state_unwritable", EXIT_TEMPFAIL),
        ("assertion_invalid", EXIT_CONFIG),
        ("config_invalid", EXIT_CONFIG),
    ],
)
def test_failed_run_replaces_previous_verdict_in_metrics(run: Run, code: str, ended: int) -> None:
    assert run(reports.passing()) == 0
    assert run(HaError(code, "it does not work", next_step="Fix it.")) == ended
    assert run.messages[-1] == (service_log.ERROR, f"it does not work [{code}] Next: Fix it.")
    assert f'code="{code}"' in run.metrics and "table_passed" not in run.metrics


def test_unwritable_report_does_not_exit_0(run: Run) -> None:
    (run.path / "reports").write_text("in the way")
    assert run(reports.passing()) == EXIT_TEMPFAIL
    assert run(reports.rich()) == program.NO_PASS
    assert "report_unwritable" in run.messages[-1][1]
    assert run(HaError("connect_refused", "no")) == EXIT_TEMPFAIL


def test_metrics_are_written_even_if_report_is_unwritable(run: Run) -> None:
    assert run(reports.passing()) == 0
    shutil.rmtree(run.path / "reports")
    (run.path / "reports").write_text("in the way")
    for answer, ended, found in (
        (reports.rich(), program.NO_PASS, 'verdict="different"} 1\n'),
        (HaError("connect_refused", "no"), EXIT_TEMPFAIL, 'code="connect_refused"} 1\n'),
    ):
        assert run(answer) == ended
        assert 'mysql_ha_consistency_passed{cluster="ledger",run="whole"} 0\n' in run.metrics
        assert found in run.metrics
        assert run.messages[-1][0] == service_log.ERROR and "report_unwritable" in run.messages[-1][1]


def test_check_flag_only_validates_the_config(run: Run) -> None:
    assert run(HaError("never", "asked"), "--check") == 0
    assert not run.page.exists() and run.messages == []
    run.write(modes=[])
    assert run(reports.passing(), "--check") == EXIT_CONFIG == run(reports.passing())
    assert not run.page.exists()
    assert all("config_invalid" in text and SECRET not in text for _priority, text in run.messages)


def test_unexpected_exception_is_not_a_pass(run: Run) -> None:
    def broken(_settings: config.Config, _now: float, _progress: Callable[[str], None]) -> Mapping[str, Any]:
        raise KeyError("x")

    with pytest.raises(KeyError):
        program.main(["--config", str(run.config)], broken, lambda: reports.NOW, lambda _p, _t: None)


def test_request_is_built_from_the_config(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    seen: list[Request] = []

    def compared(request: Request, log: Callable[[str], None]) -> dict[str, Any]:
        seen.append(request)
        log("1 of 2: a.b")
        return reports.passing()

    monkeypatch.setattr(program.run, "run", compared)
    run.write(limits={"within": 60}, replicas=["db3"], exclude=["tmp"], admin_password="x", report_directory="/r")
    loaded = config.load(str(run.config))
    lines: list[str] = []
    assert program.compare(loaded, 5.0, lines.append)["verdict"] == "pass" and lines == ["1 of 2: a.b"]
    (request,) = seen
    assert (request.cluster, request.modes, request.now) == ("ledger", ("whole",), 5.0)
    assert (request.replicas, request.exclude, request.limits.within) == (("db3",), ("tmp",), 60)
    assert request.login == loaded.login and request.admin is loaded.admin is not None
    assert request.state_directory.endswith("/state/whole") and request.part == 0.0
    # Every configurable field comes from the file.
    messages = {field.name for field in dataclasses.fields(Request)} & {
        field.name for field in dataclasses.fields(loaded)
    }
    assert {name for name in messages if getattr(request, name) != getattr(loaded, name)} == set()


def test_log_line_has_journald_priority_prefix(capsys: pytest.CaptureFixture[str]) -> None:
    service_log.log(service_log.ERROR, "different: a.b on db2")
    assert capsys.readouterr() == ("", "<3>different: a.b on db2\n")


def test_progress_is_rate_limited() -> None:
    lines: list[str] = []
    times = iter([0.0, 1.0, 59.0, 61.0, 62.0, 125.0])
    progress = program.Progress(lambda _priority, line: lines.append(line), lambda: next(times))
    for number in range(5):
        progress(str(number))
    assert lines == ["2", "4"]
