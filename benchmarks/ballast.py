"""A filler table of a given size that is identical on every server and is not in any binlog.

Writing gigabytes through semi-sync would take longer than the measurement and fill the disks with binlogs. Each row is
derived from its id, so every server writes its own copy with binary logging off.
"""

from __future__ import annotations

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from harness.cluster import Cluster
from harness.errors import HarnessError
from harness.progress import log_progress

TABLE = "lossless_drill.bench_ballast"
ROW_BYTES = 4096
_TRANSACTION_ROWS = 5000
"""Rows per transaction."""
_BATCH = 50
"""Transactions per progress line."""
_CREATE = (
    "CREATE DATABASE IF NOT EXISTS lossless_drill",
    f"CREATE TABLE IF NOT EXISTS {TABLE} (id BIGINT PRIMARY KEY, body VARBINARY({ROW_BYTES}) NOT NULL)",
)
_UNLOGGED = "SET autocommit = 1, sql_log_bin = 0; SET cte_max_recursion_depth = 4294967295"


def rows_of(megabytes: int) -> int:
    """Return the number of rows for this size, at least one."""
    return max(megabytes * 1_000_000 // ROW_BYTES, 1)


def inserts(existing: int, target: int) -> Iterator[str]:
    """Yield the statements that grow the table from ``existing`` to ``target`` rows. Pure."""
    for first in range(existing + 1, target + 1, _TRANSACTION_ROWS):
        last = min(first + _TRANSACTION_ROWS - 1, target)
        yield (
            f"INSERT INTO {TABLE} (id, body) WITH RECURSIVE n (i) AS"
            f" (SELECT {first} UNION ALL SELECT i + 1 FROM n WHERE i < {last})"
            f" SELECT i, REPEAT(UNHEX(SHA2(i, 512)), {ROW_BYTES // 64}) FROM n"
        )


def fill(cluster: Cluster, megabytes: int) -> None:
    """Fill the table to this size on every server. Runs as root, because a busy keeper ends application sessions.

    :raises HarnessError: a server already has more rows, or the servers differ afterwards.
    """
    target = rows_of(megabytes)
    names = [member.name for member in cluster.access.members]
    with ThreadPoolExecutor(len(names)) as pool:
        found = list(pool.map(lambda name: _fill(cluster, name, target), names))
    if set(found) != {f"{target}\t{target}"}:
        counts = ", ".join(f"{name}: {rows}" for name, rows in zip(names, found, strict=True))
        raise HarnessError(f"{TABLE} does not have rows 1 to {target} on every server (count, last id): {counts}")


def _fill(cluster: Cluster, name: str, target: int) -> str:
    # Allow writes for root only: read_only itself is not changed.
    previous = _sql(cluster, name, "SELECT @@GLOBAL.super_read_only")
    try:
        _sql(cluster, name, "; ".join(("SET GLOBAL super_read_only = 0", _UNLOGGED, *_CREATE)))
        existing = int(_sql(cluster, name, f"SELECT COUNT(*) FROM {TABLE}"))
        statements = list(inserts(existing, target))
        for done in range(0, len(statements), _BATCH):
            _sql(cluster, name, "; ".join((_UNLOGGED, *statements[done : done + _BATCH])))
            log_progress(
                f"{name}: {min(target, existing + (done + _BATCH) * _TRANSACTION_ROWS) * ROW_BYTES >> 20} MiB written"
            )
    finally:
        _sql(cluster, name, f"SET GLOBAL super_read_only = {previous}")
    return _sql(cluster, name, f"SELECT COUNT(*), MAX(id) FROM {TABLE}")


def _sql(cluster: Cluster, name: str, sql: str) -> str:
    return cluster.hosts.sql(name, sql)


@contextmanager
def dropped_afterwards(cluster: Cluster) -> Iterator[None]:
    """Drop the table on every server when the block exits, also on an error."""
    try:
        yield
    finally:
        _sql(cluster, cluster.primary().name, f"DROP TABLE IF EXISTS {TABLE}")
