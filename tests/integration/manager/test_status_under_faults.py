# SPDX-License-Identifier: GPL-3.0-or-later
"""The status that the manager reports for real servers with faults."""

from __future__ import annotations

import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.failover.effects import ReplicationLogin
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.config import ClusterConfig, Config
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.history import History
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.ui import severity
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.verdict import Timing
from ansible_collections.lossless.mysql_ha.plugins.module_utils.manager.watch import Manager
from fake_keeper import HeartbeatWriter
from scratch import docker
from waiting import DEFAULT_TIMEOUT, eventually

SMALL = "/dev/shm"
"""A file system of 64 MiB in the container."""


class MonitoredCluster:
    """A manager of the cluster and the status it reports. ``lines``: its log."""

    def __init__(self, cluster: Any, place: Path, **config: Any) -> None:
        self.lines: list[str] = []
        login = ReplicationLogin(scratch.REPLICATION_PREFIX, scratch.REPLICATION_PASSWORD, "/scratch/ca.pem")
        known = ClusterConfig("scratch", cluster.members(), cluster.login, login, timing=Timing(late=5.0), **config)
        history = History(str(place / "state"))
        self.manager = Manager(
            Config((known,), state_directory=str(place / "state"), journal_directory=str(place / "journal")),
            history,
            lambda _priority, text: self.lines.append(text),
        )

    @property
    def cluster(self) -> Any:
        return self.manager.status()["clusters"]["scratch"]

    @property
    def assessment(self) -> severity.Assessment:
        return severity.assess("scratch", self.cluster, time.time())


@contextmanager
def monitoring(cluster: Any, place: Path, **config: Any) -> Iterator[MonitoredCluster]:
    heart = HeartbeatWriter(cluster, 1, 1)
    monitored = MonitoredCluster(cluster, place, **config)
    thread = threading.Thread(target=monitored.manager.run)
    thread.start()
    try:
        eventually(lambda: monitored.assessment.level == "well", what="a healthy status")
        yield monitored
    finally:
        monitored.manager.stop()
        thread.join()
        monitored.manager.close()
        heart.stop()


@pytest.fixture
def small_relay_disk(fresh: Any) -> Any:
    """Put the relay log of s3 on a small file system."""
    cluster = fresh(3, extra={3: f"relay_log={SMALL}/relay\nrelay_log_index={SMALL}/relay.index"})
    cluster.converge()
    return cluster


def fill(server: Any) -> None:
    """Fill the file system completely, whatever the server writes meanwhile."""
    docker("exec", server.container, "sh", "-c", f"cat /dev/zero >> {SMALL}/filler 2>/dev/null; true")


@pytest.mark.long
def test_replica_with_full_disk_blocks_failover(small_relay_disk: Any, tmp_path: Path) -> None:
    s1, _s2, s3 = small_relay_disk.servers
    with monitoring(small_relay_disk, tmp_path) as monitored:
        fill(s3)
        eventually(lambda: monitored.cluster["members"]["s3"]["stuck"], what="a receiver that waits for disk space")
        assert s3.replica()["Replica_IO_Running"] == "Yes", "the server itself reports no problem"
        assessment = monitored.assessment
        assert (assessment.level, assessment.headline) == ("notice", "healthy, no failover possible")
        assert monitored.cluster["writes"]["state"] == "open"
        explained = monitored.manager.explain("scratch")
        assert explained["would"] == "no replica would be promoted"
        assert [obstacle["code"] for obstacle in explained["obstacles"]] == ["too_few_frozen"]
        docker("exec", s3.container, "rm", f"{SMALL}/filler")
        # MySQL checks for free space once a minute.
        eventually(lambda: monitored.assessment.level == "well", 2 * DEFAULT_TIMEOUT, what="a healthy status")
        executed = s1.value("@@GLOBAL.gtid_executed")
        assert s3.value(f"WAIT_FOR_EXECUTED_GTID_SET('{executed}', 20)") == 0


def test_read_only_primary_becomes_critical(small_relay_disk: Any, tmp_path: Path) -> None:
    s1 = small_relay_disk.servers[0]
    with monitoring(small_relay_disk, tmp_path, wake_after=4.0) as monitored:
        s1.sql("SET GLOBAL super_read_only = ON")
        eventually(lambda: monitored.assessment.impact == "write outage", what="no writes")
        assert monitored.assessment.level == "acting"
        eventually(lambda: monitored.assessment.level == "person", what="a CRITICAL status")
        s1.sql("SET GLOBAL super_read_only = OFF", "SET GLOBAL read_only = OFF")
        eventually(lambda: monitored.assessment.level == "well", what="a healthy status")


@pytest.mark.long
def test_large_transaction_appears_in_headline(lossless: Any, tmp_path: Path) -> None:
    s1 = lossless.servers[0]
    s1.sql("CREATE DATABASE large", "CREATE TABLE large.t (id INT PRIMARY KEY AUTO_INCREMENT, filler LONGBLOB)")
    with monitoring(lossless, tmp_path) as monitored:
        seen: set[str] = set()
        rows = ["INSERT INTO large.t (filler) VALUES (REPEAT('x', 16000000))"] * 60
        write = threading.Thread(target=s1.sql, args=("BEGIN", *rows, "COMMIT"))
        write.start()
        while write.is_alive():
            seen.add(monitored.assessment.headline)
            time.sleep(0.1)
        assert "write outage: commits wait for a large transaction" in seen, seen
        eventually(lambda: monitored.assessment.level == "well", what="a healthy status")


@pytest.mark.long
def test_unlogged_import_is_reported_without_waiting_for_the_next_full_check(fresh: Any, tmp_path: Path) -> None:
    cluster = fresh(3)
    cluster.converge()
    with monitoring(cluster, tmp_path, survey_every=3600.0) as monitored:
        eventually(lambda: monitored.cluster["members"]["s2"]["unreplicated"] == 0)
        cluster.servers[0].sql("SET GLOBAL gtid_purged = '+aaaaaaaa-1111-2222-3333-444444444444:1-500'")
        eventually(lambda: monitored.cluster["members"]["s2"]["unreplicated"] == 500, 8)
        assert monitored.assessment.level != "well" and "docs/import.md" in str(monitored.assessment)
        assert monitored.cluster["failover"]["possible"] is False
