"""Full load from sysbench, which is installed on this machine and runs in the application host's network."""

from __future__ import annotations

import os
import secrets
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterable, Iterator, Mapping
from contextlib import closing, contextmanager
from dataclasses import dataclass
from pathlib import Path

from ansible_collections.lossless.mysql_ha.plugins.module_utils.gtid import GtidSet
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.executed import wait_executed
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.pool import Pool

from harness.access import Access, Endpoint
from harness.errors import HarnessError
from harness.hosts import Hosts
from harness.manager import APPLICATION_HOST
from harness.packages import install

CLIENTS = 64
SCHEMA, USER = "lossless_drill_load", "lossless_drill_load"
_TABLES, _ROWS = 4, 50_000
WORKLOADS: Mapping[str, tuple[str, int]] = {
    "insert": ("oltp_insert", 0),
    "write_only": ("oltp_write_only", _ROWS),
    "hot_rows": ("oltp_update_non_index", 4),
}
"""sysbench's script, and the number of rows that it needs in each table."""
_ALL = tuple(WORKLOADS)


@contextmanager
def command(hosts: Hosts, primary: str, user: str, grant: str) -> Iterator[list[str]]:
    """Create an account, and yield the sysbench command that logs in with it.

    The account does not require TLS, for which sysbench 1.0 would need a client certificate.
    """
    if not shutil.which("sysbench"):
        install("sysbench")
    password = f"{secrets.token_hex(12)}+aA1"
    statements = f"DROP USER IF EXISTS {user}; CREATE USER {user} IDENTIFIED BY '{password}'; GRANT {grant} TO {user};"
    hosts.put(primary, "/var/tmp", "sysbench.sql", statements)
    hosts.run(primary, "sh", "-c", "trap 'rm /var/tmp/sysbench.sql' EXIT; mysql </var/tmp/sysbench.sql")
    with tempfile.NamedTemporaryFile("w") as options:
        options.write(f"mysql-user={user}\nmysql-password={password}\n")
        options.flush()
        yield [*hosts.network_of(APPLICATION_HOST), "sysbench", f"--config-file={options.name}", "--db-driver=mysql"]


@dataclass(frozen=True)
class FullLoad:
    """Clients that write without a pause."""

    command: tuple[str, ...]

    def _command(self, endpoint: Endpoint, rows: int) -> list[str]:
        where = (f"--mysql-host={endpoint.address}", f"--mysql-port={endpoint.port}", f"--mysql-db={SCHEMA}")
        return [*self.command, *where, f"--tables={_TABLES}", f"--table-size={rows}"]

    def create_tables(self, endpoint: Endpoint, workloads: Iterable[str] = _ALL) -> None:
        rows = max(WORKLOADS[each][1] for each in workloads)
        for step in ("cleanup", "prepare"):
            line = [*self._command(endpoint, rows), "oltp_insert", step]
            done = subprocess.run(line, capture_output=True, text=True, check=False, timeout=600)
            if done.returncode:
                raise HarnessError(f"sysbench {step} failed: {(done.stdout + done.stderr)[-500:]}")

    @contextmanager
    def running(self, endpoint: Endpoint, workload: str, clients: int = CLIENTS, rate: int = 0) -> Iterator[None]:
        """Run a workload during the block, for an hour at most.

        :param rate: transactions per second; 0 for as many as possible.
        :raises HarnessError: sysbench ended before the block did.
        """
        script, rows = WORKLOADS[workload]
        line = [*self._command(endpoint, rows or _ROWS), f"--threads={clients}", "--time=3600", "--db-ps-mode=disable"]
        line += [f"--rate={rate}", str(Path(__file__).with_name("full_load.lua")), "run"]
        environment = {**os.environ, "FULL_LOAD_SCRIPT": script}
        with (
            tempfile.TemporaryFile("w+") as log,
            subprocess.Popen(line, stdout=log, stderr=log, env=environment) as process,
        ):
            try:
                yield
                if process.poll() is not None:
                    log.seek(0)
                    raise HarnessError(f"sysbench ended early ({process.returncode}): {log.read()[-500:]}")
            finally:
                process.kill()


@contextmanager
def full_load(hosts: Hosts, primary: str, endpoint: Endpoint, workloads: Iterable[str] = _ALL) -> Iterator[FullLoad]:
    """Create the account and new tables."""
    hosts.sql(primary, f"CREATE DATABASE IF NOT EXISTS {SCHEMA}")
    with command(hosts, primary, USER, f"ALL ON {SCHEMA}.*") as line:
        load = FullLoad(tuple(line))
        load.create_tables(endpoint, workloads)
        yield load


def wait_applied(reach: Access, primary: str) -> int:
    """Wait until every member has applied what the primary has now, and return the number of those transactions."""
    with closing(Pool(reach.members, reach.admin, connect_within=10)) as pool:
        gtids = pool.session(primary).one("SELECT @@GLOBAL.gtid_executed AS gtids", within=10)["gtids"]
        for member in reach.members:
            if not wait_executed(pool.session(member.name), gtids, timeout=600, statement=10):
                raise HarnessError(f"{member.name} has not caught up after ten minutes")
    return len(GtidSet.parse(gtids))


def sustainable_rate(load: FullLoad, reach: Access, primary: str, workload: str, seconds: float = 20.0) -> float:
    """Return the transactions per second at full load, including the time that the replicas need to catch up."""
    before, began = wait_applied(reach, primary), time.monotonic()
    with load.running(reach.write_endpoint, workload):
        time.sleep(seconds)
    return (wait_applied(reach, primary) - before) / (time.monotonic() - began)
