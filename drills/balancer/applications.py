"""Real client programs, HikariCP and sysbench: installed on this machine, run in the application host's network."""

from __future__ import annotations

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from drills.balancer.judge import Write
from drills.errors import DrillError
from harness.applications.programs import java_with_hikari
from harness.cluster import Cluster
from harness.manager import APPLICATION_HOST
from harness.sysbench import command as sysbench_command

SCHEMA = "lossless_drill"
POOL_TABLE, SYSBENCH_TABLE = f"{SCHEMA}.pool", f"{SCHEMA}.sbtest1"
SYSBENCH_USER = "lossless_drill_sysbench"


class Pool:
    """``with Pool(...) as pool``: Pool.java, writing through the sidecar's loopback address with verified TLS."""

    def __init__(self, cluster: Cluster, port: int, directory: Path) -> None:
        self._password = cluster.access.writer.password
        self._log, self._errors = directory / "pool.log", directory / "pool.stderr"
        self._command = [
            *cluster.hosts.network_of(APPLICATION_HOST),
            *java_with_hikari(),
            str(Path(__file__).with_name("Pool.java")),
            f"jdbc:mariadb://127.0.0.1:{port}/?useSsl=true&serverSslCert={cluster.access.ca}",
            *(cluster.access.writer.user, POOL_TABLE),
        ]

    def __enter__(self) -> Pool:
        with self._log.open("w") as log, self._errors.open("w") as errors:
            self._process = subprocess.Popen(self._command, stdin=subprocess.PIPE, stdout=log, stderr=errors)
        if self._process.stdin:
            self._process.stdin.write(f"{self._password}\n".encode())
            self._process.stdin.flush()
        return self

    def __exit__(self, *_exception: object) -> None:
        self._process.kill()
        self._process.communicate()

    def writes(self, since: float = 0.0) -> list[Write]:
        """:raises DrillError: the program has ended."""
        if self._process.poll() is not None:
            raise DrillError(f"the JDBC client has ended: {self._errors.read_text()[:800]}")
        rows = [line.split() for line in self._log.read_text().split("\n")[:-1]]
        found = [Write(int(at) / 1000, int(row), uuid.strip("-"), int(error)) for at, row, uuid, error in rows]
        return [write for write in found if write.at >= since]


@contextmanager
def sysbench(cluster: Cluster, primary: str, port: int, seconds: int) -> Iterator[subprocess.Popen[str]]:
    """Create sysbench's account and table, and run ``oltp_insert`` on it for so many seconds."""
    grant = f"SELECT, INSERT, CREATE, INDEX ON {SYSBENCH_TABLE}"
    with sysbench_command(cluster.hosts, primary, SYSBENCH_USER, grant) as login:
        command = [
            *login,
            str(Path(__file__).with_name("insert.lua")),
            *("--mysql-host=127.0.0.1", f"--mysql-port={port}", f"--mysql-db={SCHEMA}"),
        ]
        prepare = [*command, "--table-size=0", "prepare"]
        prepared = subprocess.run(prepare, capture_output=True, text=True, check=False, timeout=60)
        if prepared.returncode:
            raise DrillError(f"sysbench prepare failed: {(prepared.stdout + prepared.stderr)[-500:]}")
        command += [f"--time={seconds}", "--threads=4", "--report-interval=1", "run"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
            try:
                yield process
            finally:
                process.kill()
