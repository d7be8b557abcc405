# SPDX-License-Identifier: GPL-3.0-or-later
"""An interrupted session restores the cluster and then logs one line."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator
from typing import Any

import pytest

from benchmarks import session
from benchmarks.group_replication import GroupOutages
from benchmarks.manager_failover import KINDS, Outages
from benchmarks.result import Result
from harness.errors import HarnessError
from tests.unit.benchmarks.test_manager_failover import Stage


class Cluster:
    """A fake cluster that is healthy before a measurement and after a repair."""

    def __init__(self) -> None:
        self.did: list[str] = []
        self.hosts = self

    def heal(self) -> None:
        self.did.append("heal")

    def repair(self) -> None:
        self.did.append("mend")


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    found = Cluster()
    monkeypatch.setattr(session.Cluster, "open", lambda: found)
    before = {number: signal.getsignal(number) for number in (signal.SIGTERM, signal.SIGINT)}
    # Tests started in the background may have inherited an ignored signal.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    yield found
    for number, handler in before.items():
        signal.signal(number, handler)


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_interrupted_session_restores_the_cluster_and_logs_one_line(
    cluster: Cluster, capsys: pytest.CaptureFixture[str], number: signal.Signals
) -> None:
    def benchmark(_cluster: Any) -> Iterator[Result]:
        os.kill(os.getpid(), number)
        yield from ()

    assert session.run_benchmarks([benchmark]) == 130
    assert cluster.did == ["heal", "mend"]
    lines = "".join(capsys.readouterr()).splitlines()
    assert len(lines) == 1 and "interrupted; the cluster was restored" in lines[0]


def test_session_that_ends_normally_heals_nothing(cluster: Cluster) -> None:
    assert session.run_benchmarks([lambda _cluster: []]) == 0
    assert cluster.did == ["mend"]


def test_results_are_available_while_the_cluster_is_broken(monkeypatch: pytest.MonkeyPatch) -> None:
    stage: Any = Stage(monkeypatch)
    outages, group = Outages(stage, 1, KINDS), GroupOutages(stage, stage, 1)

    def broken(_self: Any) -> Any:
        raise HarnessError("the cluster is lost")

    monkeypatch.setattr(Stage, "primary", broken)
    assert {result.server_version for result in [*outages.results(), *group.results()]} == {"9.7.4"}
