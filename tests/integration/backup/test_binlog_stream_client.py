# SPDX-License-Identifier: GPL-3.0-or-later
"""The binlog archiver with the real mysqlbinlog, on a backup host that is a container of the lab's image."""

from __future__ import annotations

import contextlib
import signal
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import IO, Any

import pymysql
import pytest
import scratch
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import service_versions
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.pool import Pool
from ansible_collections.lossless.mysql_ha.plugins.module_utils.version import VERSION
from containers import WITHOUT_SYNC
from test_binlog_stream import ACCOUNT, PASSWORD, USER, assert_the_same, until_has, writing
from waiting import eventually

from harness.streaming import Service
from lab.config import CHECKOUT

WRITABLE = ("SET GLOBAL super_read_only = OFF", "SET GLOBAL read_only = OFF")


class Contained(Service):
    """The service in that container, with its files shared with this host."""

    def __init__(self, host: str, place: Path, servers: Sequence[scratch.Server]) -> None:
        self._host, self._number = host, place / "pid"
        members = [(server.name, server.address, 3306) for server in servers]
        super().__init__(place, members, USER, PASSWORD, ca="/scratch/ca.pem", engine="mysqlbinlog")

    def _begin(self, arguments: Sequence[str], path: str, said: IO[bytes]) -> subprocess.Popen[bytes]:
        script = f"{scratch.OWN_FIRST} echo $$ > {self._number}; exec python3 {' '.join(arguments)}"
        inside = ("--env", f"PYTHONPATH={path}", "--env", "PYTHONDONTWRITEBYTECODE=1")
        return subprocess.Popen(["docker", "exec", *inside, self._host, "bash", "-c", script], stderr=said)

    def _signal(self, _process: subprocess.Popen[bytes], number: int) -> None:
        scratch.docker("exec", self._host, "kill", f"-{number}", self._number.read_text().strip())

    def clients(self) -> list[str]:
        """Return the PIDs of the mysqlbinlog processes."""
        return scratch.docker("exec", self._host, "pidof", "mysqlbinlog", check=False).split()


@pytest.fixture
def host(farm: scratch.Farm, tmp_path: Path) -> Iterator[str]:
    name = f"{farm.name}-stream"
    scratch.docker(
        *("run", "-d", "--init", "--name", name, "--network", farm.name, "-v", f"{farm.files}:/scratch:ro"),
        *("-v", f"{CHECKOUT}:{CHECKOUT}:ro", "-v", f"{tmp_path}:{tmp_path}", *scratch.of_installation()),
        *(*WITHOUT_SYNC, "--entrypoint", "sleep", scratch.image(), "infinity"),
    )
    yield name
    scratch.docker("rm", "-f", name)


def test_archive_matches_source_after_client_or_archiver_is_killed(fresh: Any, host: str, tmp_path: Path) -> None:
    (server,) = fresh(1).servers
    server.sql(*WRITABLE, *ACCOUNT[:2])
    with Contained(host, tmp_path, [server]) as service:
        eventually(lambda: service.status().get("state") == "streaming")
        with writing(server):
            for killed in ("client", "stream", "client", "stream"):
                before = service.status()["position"]
                eventually(lambda before=before: service.status()["position"] != before and service.clients())
                if killed == "client":
                    scratch.docker("exec", host, "kill", "-9", *service.clients())
                else:
                    service.end(signal.SIGKILL)
                    eventually(lambda: not service.clients(), what="no client outlives the archiver")
                    service.start()
            with server.connected() as connection, connection.cursor() as cursor:
                cursor.execute("INSERT INTO app.t (text) VALUES (REPEAT('y', 40000000))")
                cursor.execute("FLUSH BINARY LOGS")
        until_has(service, server)
        assert_no_secret(host)
        server.kill()
        server.start()
        server.sql(*WRITABLE, "CREATE DATABASE afterwards")
        until_has(service, server)
        eventually(lambda: service.status()["lag_s"] == 0, what="the archiver reports an idle source")
    assert [each["reason"] for each in service.entries("epoch")] == ["start"]
    assert service.status()["engine"] == "mysqlbinlog"
    assert assert_the_same(service, server) >= 3


def test_status_names_an_archiver_of_another_version(fresh, host, tmp_path, monkeypatch):
    cluster = fresh(1)
    (server,) = cluster.servers
    server.sql(*WRITABLE, *ACCOUNT[:2])
    address = scratch.docker("exec", host, "hostname", "-i").split()[-1]

    def warnings():
        with contextlib.closing(Pool(cluster.members(), cluster.login)) as pool:
            return " ".join(service_versions.warnings(pool, [server.name], within=20))

    with Contained(host, tmp_path, [server]) as service:
        eventually(lambda: service.status().get("state") == "streaming")
        assert warnings() == ""
        with monkeypatch.context() as later:
            later.setattr(service_versions, "VERSION", "99.0.0")
            eventually(lambda: f"{address} ({VERSION})" in warnings())
    login = {"user": USER, "password": PASSWORD, "ssl": server.farm.tls}
    with pymysql.connect(host=server.address, program_name="mysql", **login) as client:
        for unrelated in (b"SELECT 1 AS end_of_reporting_day", b"SELECT _binary'\xff\xfe' AS bytes"):
            client.query(unrelated)
            assert warnings() == ""
        client.query("SELECT 1 AS end_0123456789abcdef")
        assert "(0.1.0) are not of version" in warnings()


def assert_no_secret(host: str) -> None:
    """Check that no process has the password in its arguments or environment."""
    read = "cat /proc/[0-9]*/cmdline /proc/[0-9]*/environ 2>/dev/null | tr '\\0' '\\n'"
    found = scratch.docker("exec", host, "bash", "-c", read, check=False)
    assert "--connection-server-id=" in found and "canary" not in found
