"""What Router's connection sharing costs, and with which session state an idle connection survives a switchover."""

from __future__ import annotations

import json
import subprocess
import sys
import time
from collections.abc import Iterator

import pymysql

from benchmarks.figures import Series
from benchmarks.result import Result
from harness import access, router
from harness.applications.run import sidecar
from harness.cluster import Cluster
from harness.machine import Watch
from harness.manager import APPLICATION_HOST, Manager

NAME = "connection_sharing"
_QUERIES, _TABLE = 200, "lossless_drill.shared"
_STATES = {
    "none": "DO 0",
    "system variable": "SET time_zone = '+02:00'",
    "user variable": "SET @a = 1",
    "empty transaction": "BEGIN",
    "transaction with a read": f"BEGIN; SELECT COUNT(*) FROM {_TABLE}",
    "transaction with a lock": f"BEGIN; UPDATE {_TABLE} SET id = 1",
    "named lock": "DO GET_LOCK('benchmark', 0)",
    "prepared statement": "PREPARE s FROM 'SELECT 1'",
    "SQL_CALC_FOUND_ROWS": "SELECT SQL_CALC_FOUND_ROWS 1",
}


def _connect(endpoint: access.Endpoint) -> pymysql.Connection:
    login = access.read_cached().writer
    return pymysql.connect(
        host=endpoint.address,
        port=endpoint.port,
        autocommit=True,
        user=login.user,
        password=login.password,
        ssl_ca=login.ca,
    )


def _outcome(connection: pymysql.Connection, statement: str) -> str:
    try:
        connection.query(statement)
    except pymysql.MySQLError as error:
        return f"error {error.args[0]}"
    return "works"


def _client(runs: int) -> None:
    """Print the latencies. After a line of input, print what has become of the idle connections."""
    paths = {"haproxy": _connect(sidecar(access.read_cached().haproxy_writer)), "router": _connect(router.WRITER)}
    latencies: dict[str, list[float]] = {name: [] for name in paths}
    for name in [*paths] * runs:
        began = time.perf_counter()
        for _query in range(_QUERIES):
            paths[name].query("SELECT 1")
        latencies[name].append((time.perf_counter() - began) * 1000 / _QUERIES)
    idle = {name: _connect(router.WRITER) for name in _STATES}
    for name, statements in _STATES.items():
        for statement in statements.split("; "):
            idle[name].query(statement)
    refused = _outcome(paths["router"], "SELECT LAST_INSERT_ID()")
    print(json.dumps(latencies), flush=True)
    input()
    notes = [f"after a switchover, with {name}: {_outcome(each, 'SELECT 1')}" for name, each in idle.items()]
    print(json.dumps([*notes, f"LAST_INSERT_ID() outside a transaction: {refused}"]))


def run(cluster: Cluster, runs: int, _quick: bool) -> Iterator[Result]:
    create = f"CREATE DATABASE IF NOT EXISTS lossless_drill; CREATE TABLE IF NOT EXISTS {_TABLE} (id INT PRIMARY KEY)"
    cluster.hosts.sql(cluster.primary().name, create)
    command = [*cluster.hosts.network_of(APPLICATION_HOST), sys.executable, "-m", __name__, str(runs)]
    with (
        router.sharing(),
        Watch() as watch,
        subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client,
    ):
        latencies = json.loads(client.stdout.readline() if client.stdout else "")
        outcome = Manager(cluster).switchover().get("outcome")
        notes = [f"switchover: {outcome}", *json.loads(client.communicate("\n")[0])]
    parts = {name: Series("ms", tuple(samples)) for name, samples in latencies.items()}
    yield Result(NAME, parts["router"], [watch.condition], cluster.primary().version, None, parts, notes)


if __name__ == "__main__":
    _client(int(sys.argv[1]))
