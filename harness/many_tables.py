"""The data of an application with one schema for each customer."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from harness.cluster import Cluster
from harness.sysbench import wait_applied

PREFIX, PER_SCHEMA = "tenant_", 20
_CLIENTS, _SCHEMAS_PER_SCRIPT = 3, 10
_COLUMNS = "id INT PRIMARY KEY, name VARCHAR(80) NOT NULL, total DECIMAL(12, 2), KEY (name)"

Execute = Callable[[str], object]
"""Runs a script on one server."""


def create(execute: Execute, tables: int, *, existing: int = 0) -> None:
    """Import schemas, without the binlog, until they have that many tables. Each table has two rows."""

    def statements(schema: str) -> Iterator[str]:
        names = [f"{schema}.t{number}" for number in range(PER_SCHEMA)]
        yield f"CREATE DATABASE {schema}"
        yield from (f"CREATE TABLE {name} ({_COLUMNS})" for name in names)
        yield "BEGIN"
        yield from (f"INSERT INTO {name} VALUES (1, '{name}', 9.95), (2, 'second', NULL)" for name in names)
        yield "COMMIT"

    with ThreadPoolExecutor(_CLIENTS) as pool:
        list(pool.map(execute, (f"SET sql_log_bin = 0; {each}" for each in _scripts(statements, existing, tables))))


@contextmanager
def dropped_afterwards(cluster: Cluster, tables: int) -> Iterator[None]:
    try:
        yield
    finally:
        primary = cluster.primary().name
        for script in _scripts(lambda schema: iter([f"DROP DATABASE IF EXISTS {schema}"]), 0, tables):
            cluster.hosts.sql(primary, script)
        wait_applied(cluster.access, primary)


def _scripts(statements: Callable[[str], Iterator[str]], first_table: int, tables: int) -> Iterator[str]:
    schemas = [f"{PREFIX}{number}" for number in range(first_table // PER_SCHEMA, tables // PER_SCHEMA)]
    for at in range(0, len(schemas), _SCHEMAS_PER_SCRIPT):
        yield "; ".join(each for schema in schemas[at : at + _SCHEMAS_PER_SCRIPT] for each in statements(schema))
