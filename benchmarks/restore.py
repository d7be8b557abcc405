"""Restore speed: replaying and searching the archived binlog, verifying a backup, and restoring a single table.

The source is a dedicated server on the lab's backup host, with the collection's settings, and is idle during
measurements. The repository is compressed. Times are taken on that host, without Ansible.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

from ansible_collections.lossless.mysql_ha.plugins.module_utils.server import schema

from benchmarks.figures import HIGHER, LOWER, Series
from benchmarks.interleave import alternating
from benchmarks.result import Result
from harness.backup_host import HOST, Backups, backed_up, install_mydumper, source
from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.machine import Condition, Watch
from harness.progress import log_progress
from harness.side_server import Server, running

NAME = "restore"
REPLAY_TARGET, VERIFICATION_TARGET, SEARCH_TARGET = 1.5, 180.0, 10.0
_CLIENTS = 4
_NOT_DURABLE = {"sync_binlog": "0", "innodb_flush_log_at_trx_commit": "0", "innodb_doublewrite": "OFF"}
"""The source is never killed, so it needs no durability."""
_TABLES = (
    *schema.CREATE,
    "CREATE DATABASE bench",
    "CREATE TABLE bench.orders (id INT PRIMARY KEY, total INT, note CHAR(64), KEY (total))",
    "CREATE TABLE bench.logged (id INT PRIMARY KEY, body BLOB) ENGINE=BLACKHOLE",
    "CREATE TABLE bench.narrow (id INT PRIMARY KEY, body VARCHAR(256))",
    "CREATE TABLE bench.wide (id INT PRIMARY KEY, body VARCHAR(4096))",
    "CREATE PROCEDURE bench.order (n INT, last INT) WHILE n < last DO START TRANSACTION;"
    " INSERT INTO bench.orders VALUES (n, 0, SHA2(n, 256));"
    " UPDATE bench.orders SET total = CRC32(n) DIV 4 WHERE id = n;"
    " COMMIT; SET n = n + 1; END WHILE",
    "CREATE PROCEDURE bench.log (n INT) WHILE n > 0 DO"
    " INSERT INTO bench.logged VALUES (n, RANDOM_BYTES(700)); SET n = n - 1; END WHILE",
)


@dataclass(frozen=True)
class Sizes:
    """Transactions to replay; MB of binlog to search, of data to verify, and of data around the single table."""

    transactions: int
    log: int
    verified: int
    around: int


SIZES, QUICK_SIZES = Sizes(40_000, 1000, 1000, 5000), Sizes(4_000, 100, 100, 500)


class _Bench:
    def __init__(self, server: Server, backups: Backups, runs: int) -> None:
        self._server, self._backups, self._runs = server, backups, runs
        self._conditions: list[Condition] = []
        self._started_at = time.time()

    def _once(self, job: str, **options: Any) -> dict[str, Any]:
        with Watch() as watch:
            found = self._backups.do(job, **options)
        self._backups.do("remove")
        if "failed_attempts" in found.get("phases", {}):
            raise HarnessError(f"{job} fell back to an older backup: {found.get('warnings')}")
        self._conditions.append(watch.condition)
        log_progress(f"{NAME}: {job} {options}: {found['seconds']:.1f} s {found.get('phases', '')}")
        return found

    def _result(
        self, name: str, series: Series, target: float | None, parts: Mapping[str, Series], note: str
    ) -> Result:
        conditions, self._conditions = self._conditions, []
        version = self._server.sql("SELECT VERSION() AS version")[0]["version"]
        return Result(f"{NAME}_{name}", series, conditions, version, target, parts, [note], self._started_at)

    def _timed(self, name: str, target: float | None, note: str, once: Callable[[], Mapping[str, Any]]) -> Result:
        found = [once() for _run in range(self._runs)]
        parts = {
            part: Series("s", tuple(each["phases"][part] for each in found)) for part in found[0].get("phases", ())
        }
        return self._result(name, Series("s", tuple(each["seconds"] for each in found), LOWER), target, parts, note)

    def _fill(self, table: str, width: int, megabytes: int) -> None:
        """Fill a table with binary logging off. The next full backup includes the rows."""
        rows, step = megabytes * 1_000_000 // width, 20_000_000 // width
        for first in range(0, rows, step):
            self._server.sql(
                f"SET sql_log_bin = 0, cte_max_recursion_depth = {step}",
                f"INSERT INTO bench.{table} WITH RECURSIVE n (i) AS (SELECT {first} UNION ALL SELECT i + 1 FROM n"
                f" WHERE i < {min(first + step, rows) - 1}) SELECT i, REPEAT(SHA2(i, 512), {width // 128}) FROM n",
            )

    def search(self, megabytes: int) -> Result:
        while sum(path.stat().st_size for path in self._server.binlogs()) < megabytes * 1_000_000:
            self._server.sql("CALL bench.log(20000)")
        self._server.sql("DROP TABLE bench.logged", "FLUSH BINARY LOGS", "CREATE DATABASE later")
        self._backups.catch_up(self._server)
        # This first search waits until the last file is compressed.
        self._backups.do("find", table="bench.logged")

        def once() -> Mapping[str, Any]:
            found = self._once("find", table="bench.logged")
            if found["found"][-1]["what"] != "DROP TABLE":
                raise HarnessError(f"the DROP was not found: {found}")
            return found

        return self._timed(
            "search", SEARCH_TARGET, f"{megabytes} MB, {len(self._server.executed())} transactions", once
        )

    def replay(self, transactions: int) -> Result:
        self._backups.take()
        each = transactions // _CLIENTS
        with ThreadPoolExecutor(_CLIENTS) as pool:
            list(
                pool.map(self._server.sql, [f"CALL bench.order({n * each}, {(n + 1) * each})" for n in range(_CLIENTS)])
            )
        self._backups.catch_up(self._server)
        seconds: dict[str, list[float]] = {"relay_logs": [], "mysqlbinlog": []}
        for _number, method in alternating(list(seconds), self._runs):
            seconds[method].append(self._once("restore", replay=method)["phases"]["executing"])
        ratios = tuple(plain / ours for ours, plain in zip(*seconds.values(), strict=True))
        parts = {method: Series("s", tuple(samples)) for method, samples in seconds.items()}
        note = f"{transactions} transactions of an INSERT and an UPDATE, by {_CLIENTS} clients"
        return self._result("replay", Series("1", ratios, HIGHER), REPLAY_TARGET, parts, note)

    def verification(self, megabytes: int) -> Result:
        self._fill("narrow", 256, megabytes)
        name = self._backups.take()["name"]

        def once() -> Mapping[str, Any]:
            found = self._once("verify", backup=name)
            if found["verdict"] != "pass":
                raise HarnessError(f"backup verification failed: {found['verdict']}")
            return found

        return self._timed("verification", VERIFICATION_TARGET, f"a clone of {megabytes} MB in rows of 256 bytes", once)

    def one_table(self, megabytes: int) -> Result:
        self._fill("wide", 4096, megabytes)
        full = self._backups.take("mydumper")
        self._server.sql("DELETE FROM bench.orders LIMIT 1", "DELETE FROM bench.wide LIMIT 1")
        self._backups.catch_up(self._server)

        def once() -> Mapping[str, Any]:
            # The earlier clone would be chosen, but the rows that were filled in since are not in the binlog.
            found = self._once("restore", tables=["bench.orders"], backup=full["name"])
            if not found["tables"]:
                raise HarnessError("the whole backup was restored instead of one table")
            return found

        return self._timed("one_table", None, f"from a dump of {full['data_bytes'] // 1_000_000} MB", once)


def run(cluster: Cluster, runs: int, quick: bool) -> Iterator[Result]:
    sizes, hosts = QUICK_SIZES if quick else SIZES, cluster.hosts
    install_mydumper(hosts)
    with running(hosts, HOST, "source", source(1, **_NOT_DURABLE)) as server, backed_up(hosts, server) as backups:
        server.sql(*_TABLES)
        bench = _Bench(server, backups, runs)
        yield bench.search(sizes.log)
        yield bench.replay(sizes.transactions)
        yield bench.verification(sizes.verified)
        yield bench.one_table(sizes.around - sizes.verified)
