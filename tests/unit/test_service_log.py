# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the services' log output."""

from __future__ import annotations

import errno
import io
import os
import subprocess
import sys

import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.errors import HaError
from ansible_collections.lossless.mysql_ha.plugins.module_utils.services import service_log


class FailingStream(io.StringIO):
    def __init__(self, error: Exception) -> None:
        super().__init__()
        self.error = error

    def write(self, _text: str) -> int:
        raise self.error


@pytest.mark.parametrize("priority", range(8))
def test_log_writes_one_line_with_priority(priority: int, capsys: pytest.CaptureFixture[str]) -> None:
    service_log.log(priority, "100%s  of\n<3>a")
    assert capsys.readouterr() == ("", f"<{priority}>100%s  of <3>a\n")


def test_only_log_plain_reduces_whitespace(capsys: pytest.CaptureFixture[str]) -> None:
    service_log.log_plain(" a \n\tb")
    service_log.log_escaped("a  b")
    assert capsys.readouterr() == ("", "a b\na  b\n")


def test_stdout_log_names_the_program(capsys: pytest.CaptureFixture[str]) -> None:
    service_log.stdout_log("stop guard")("5% done")
    assert capsys.readouterr() == ("lossless-mysql-ha stop guard: 5% done\n", "")


@pytest.mark.parametrize("stream", [None, FailingStream(OSError(errno.ENOSPC, "No space left on device"))])
def test_unwritable_line_is_dropped(stream: FailingStream | None, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "stderr", stream)
    service_log.log(service_log.ERROR, "lost")


def test_error_from_signal_handler_is_not_swallowed(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "stderr", FailingStream(HaError("backup_stopped", "stopped")))
    with pytest.raises(HaError):
        service_log.log_plain("copying")


def run_script(script: str, stdout: int) -> subprocess.CompletedProcess[str]:
    command = [sys.executable, "-c", f"import os\nfrom {service_log.__name__} import stdout_log\n{script}"]
    environ = {"PYTHONPATH": os.pathsep.join(sys.path)}
    return subprocess.run(
        command, env=environ, stdout=stdout, stderr=subprocess.PIPE, text=True, timeout=60, check=False
    )


def test_line_is_flushed_at_once() -> None:
    assert run_script("stdout_log('x')('a'); os._exit(0)", subprocess.PIPE).stdout == "lossless-mysql-ha x: a\n"


def test_broken_stdout_does_not_change_exit_code() -> None:
    reader, writer = os.pipe()
    os.close(reader)
    try:
        done = run_script("log = stdout_log('x'); log('a'); log('b')", writer)
    finally:
        os.close(writer)
    assert (done.returncode, done.stderr) == (0, "")
