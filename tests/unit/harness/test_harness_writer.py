# SPDX-License-Identifier: GPL-3.0-or-later
"""Tests of the writer's record of which server acknowledged each transaction."""

from __future__ import annotations

import json
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from harness.access import Endpoint
from harness.errors import HarnessError
from harness.writer import Writer


@pytest.fixture
def writer(tmp_path: Path) -> Writer:
    login = SimpleNamespace(user="drill", password="x")
    reach: Any = SimpleNamespace(write_endpoint=Endpoint("10.0.0.100", 3306), writer=login, ca="/ca.pem")
    found = Writer(reach, tmp_path)
    outcomes = [
        ("a", 1.0, "acknowledged"),
        ("a", 3.0, "unknown"),
        ("b", 6.0, "acknowledged"),
        ("b", 5.0, "acknowledged"),
    ]
    lines = [
        {"type": "outcome", "outcome": outcome, "server_uuid": uuid, "ended": at, "ended_wall": 1000 + at}
        for uuid, at, outcome in outcomes
    ]
    found.program.lines_file.write_text("".join(json.dumps(line) + "\n" for line in lines))
    return found


def test_elsewhere_returns_other_servers_commits_in_order(writer: Writer) -> None:
    assert [line["ended"] for line in writer.elsewhere("a")] == [5.0, 6.0]
    assert [line["ended"] for line in writer.acknowledged("a")] == [1.0]
    assert writer.wait_elsewhere("a", 2, 0.0)[0]["ended"] == 5.0


def test_wait_elsewhere_reports_too_few_commits(writer: Writer) -> None:
    with pytest.raises(HarnessError, match="2 of 3 transactions were acknowledged by servers other than a"):
        writer.wait_elsewhere("a", 3, 0.0)
