"""Real client programs, HikariCP and sysbench: installed on this machine, run in the application host's network."""

from __future__ import annotations

import os
import secrets
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from drills.balancer.judge import Write
from drills.errors import DrillError
from harness.cluster import Cluster
from harness.manager import APPLICATION_HOST

SCHEMA = "lossless_drill"
POOL_TABLE, SYSBENCH_TABLE = f"{SCHEMA}.pool", f"{SCHEMA}.sbtest1"
SYSBENCH_USER = "lossless_drill_sysbench"
_JARS = [f"/usr/share/java/{name}.jar" for name in ("HikariCP", "mariadb-java-client", "slf4j-api", "slf4j-nop")]


def _install(*packages: str) -> None:
    environment = {**os.environ, "DEBIAN_FRONTEND": "noninteractive"}
    for command in (["update"], ["install", "-y", "--no-install-recommends", "--no-remove", *packages]):
        done = subprocess.run(["apt-get", "-q", *command], capture_output=True, text=True, check=False, env=environment)
        if done.returncode:
            raise DrillError(f"cannot install {', '.join(packages)}: {done.stderr[-500:]}")


class Pool:
    """``with Pool(...) as pool``: Pool.java, writing through the sidecar's loopback address with verified TLS."""

    def __init__(self, cluster: Cluster, port: int, directory: Path) -> None:
        if not shutil.which("javac"):
            _install("default-jdk-headless")
        if not all(Path(jar).exists() for jar in _JARS):
            _install("libhikaricp-java", "libmariadb-java", "libslf4j-java")
        self._password = cluster.access.writer.password
        self._log, self._errors = directory / "pool.log", directory / "pool.stderr"
        self._command = [
            *cluster.hosts.network_of(APPLICATION_HOST),
            *("java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-cp", ":".join(_JARS)),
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


def _sysbench_account(cluster: Cluster, primary: str) -> str:
    """Create an account without TLS, for which sysbench 1.0 would need a client certificate. Return its password."""
    password = f"{secrets.token_hex(12)}+aA1"
    statements = (
        f"DROP USER IF EXISTS {SYSBENCH_USER}; CREATE USER {SYSBENCH_USER} IDENTIFIED BY '{password}';"
        f" GRANT SELECT, INSERT, CREATE, INDEX ON {SYSBENCH_TABLE} TO {SYSBENCH_USER};"
    )
    cluster.hosts.put(primary, "/var/tmp", "sysbench.sql", statements)
    cluster.hosts.run(primary, "sh", "-c", "trap 'rm /var/tmp/sysbench.sql' EXIT; mysql </var/tmp/sysbench.sql")
    return password


@contextmanager
def sysbench(cluster: Cluster, primary: str, port: int, seconds: int) -> Iterator[subprocess.Popen[str]]:
    """Create sysbench's account and table, and run ``oltp_insert`` on it for so many seconds."""
    if not shutil.which("sysbench"):
        _install("sysbench")
    with tempfile.NamedTemporaryFile("w") as options:
        options.write(f"mysql-user={SYSBENCH_USER}\nmysql-password={_sysbench_account(cluster, primary)}\n")
        options.flush()
        command = [
            *cluster.hosts.network_of(APPLICATION_HOST),
            *("sysbench", str(Path(__file__).with_name("insert.lua")), f"--config-file={options.name}"),
            "--db-driver=mysql",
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
