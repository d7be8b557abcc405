# SPDX-License-Identifier: GPL-3.0-or-later
"""A lossless cluster of scratch servers with a fake keeper, and failovers that run as subprocesses."""

from __future__ import annotations

import json
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import module_runner
import pytest
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.faults import VARIABLE
from fake_keeper import HeartbeatWriter, OutOfBandHeartbeatSender


class Failover:
    """The module, run as Ansible runs it: a process with its arguments on standard input."""

    def __init__(self, cluster: Any, scratch: Any, journal: Path) -> None:
        self.cluster = cluster
        self.scratch = scratch
        self.journal = journal

    def arguments(self, **options: Any) -> dict[str, Any]:
        given = self.cluster.arguments("mysql_failover", journal_directory=str(self.journal))
        return {**given, **options}

    def start(self, *, fault: str = "", check: bool = False, **options: Any) -> subprocess.Popen[str]:
        return module_runner.start(
            module_runner.Call("mysql_failover", self.arguments(**options), check),
            **({VARIABLE: fault} if fault else {}),
        )

    def result(self, process: subprocess.Popen[str], within: float = 60) -> dict[str, Any]:
        out, err = process.communicate(timeout=within)
        assert self.scratch.ADMIN_PASSWORD not in out + err
        assert self.scratch.REPLICATION_PASSWORD not in out + err
        assert out, err
        return dict(json.loads(out))

    def __call__(self, **options: Any) -> dict[str, Any]:
        return self.result(self.start(**options))


@pytest.fixture
def lossless(fresh: Any, tmp_path: Path) -> Iterator[Any]:
    """Return a factory: ``lossless(3)`` gives ``(cluster, failover)``, with heartbeats being written on s1."""
    hearts: list[HeartbeatWriter | OutOfBandHeartbeatSender] = []

    def start_out_of_band_heartbeat(cluster: Any) -> OutOfBandHeartbeatSender:
        hearts.append(OutOfBandHeartbeatSender(cluster))
        return hearts[-1]

    def make(count: int = 3, **desired: Any) -> tuple[Any, Failover]:
        import scratch

        cluster = fresh(count)
        cluster.converge(**desired)
        hearts.append(HeartbeatWriter(cluster, 1, 1))
        cluster.heart = hearts[-1]
        cluster.start_out_of_band_heartbeat = lambda: start_out_of_band_heartbeat(cluster)
        cluster.start_heartbeat = lambda number, term: hearts.append(HeartbeatWriter(cluster, number, term))
        return cluster, Failover(cluster, scratch, tmp_path / "journal")

    yield make
    for heart in hearts:
        heart.stop()
