# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of running a drill program and reading its output as it is written."""

from __future__ import annotations

from pathlib import Path

from harness.program import Program


def test_only_whole_lines_are_read_and_each_once(tmp_path: Path) -> None:
    program = Program("writer", tmp_path, {}, output="log")
    assert program.new_lines() == []
    with program.lines_file.open("w") as file:
        file.write('{"a": 1}\n{"a": 2}\n{"a"')
        file.flush()
        assert program.new_lines() == [{"a": 1}, {"a": 2}]
        assert program.new_lines() == []
        file.write(": 3}\n")
        file.flush()
    assert program.new_lines() == [{"a": 3}]


def test_stop_without_start_is_harmless(tmp_path: Path) -> None:
    program = Program("writer", tmp_path, {}, output="log")
    program.stop()
    assert program.ended


def test_password_is_removed_from_disk_after_stop(tmp_path: Path) -> None:
    script = tmp_path / "program" / "sleep.py"
    script.parent.mkdir()
    script.write_text("import time\ntime.sleep(60)\n")
    program = Program("writer", tmp_path, {"password": "canary"}, output="log", script=script)
    program.start()
    assert "canary" in (tmp_path / "writer.json").read_text()
    program.stop()
    assert not [path for path in tmp_path.rglob("*") if path.is_file() and "canary" in path.read_text()]
