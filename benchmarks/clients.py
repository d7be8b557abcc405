"""Load clients that insert as fast as the server allows, in separate processes.

There is at most one process per core. Each runs its share of the connections in threads, which wait for the server
nearly all the time. The clients' own CPU time is measured, so that a client-bound result can be recognized.
"""

from __future__ import annotations

import contextlib
import ctypes
import itertools
import multiprocessing
import os
import signal
import threading
import time
from collections.abc import Sequence
from dataclasses import dataclass
from multiprocessing.connection import Connection
from typing import Any

import pymysql
from ansible_collections.lossless.mysql_ha.plugins.module_utils.server.session import Login

from harness.errors import HarnessError

SCHEMA = "lossless_drill"
TABLE = f"{SCHEMA}.bench"
CREATE = (
    f"CREATE DATABASE IF NOT EXISTS {SCHEMA}",
    f"CREATE TABLE IF NOT EXISTS {TABLE}"
    " (id BIGINT NOT NULL PRIMARY KEY, client INT NOT NULL, note VARCHAR(64) NOT NULL) ENGINE=InnoDB",
)
NOTE = "a small row, as a ledger has"
IDS_A_MILLISECOND = 1_000_000
_MAX_CLIENTS = 1000
_ANSWER_SECONDS = 60.0


@dataclass(frozen=True)
class Outcome:
    """``latencies``: seconds for each commit. ``cpu``: cores used by the busiest client process."""

    commits: int
    seconds: float
    latencies: tuple[float, ...]
    cpu: float

    @property
    def throughput(self) -> float:
        return self.commits / self.seconds


def identifiers(client: int, now: float) -> range:
    """Return the ids of one client for one sample. They are unique because a sample takes longer than a second."""
    if not 0 <= client < _MAX_CLIENTS:
        raise ValueError(f"client number {client} must be between 0 and {_MAX_CLIENTS - 1}")
    first = int(now * 1000) * IDS_A_MILLISECOND + client * IDS_A_MILLISECOND
    return range(first, first + IDS_A_MILLISECOND)


def divided(count: int, parts: int) -> list[range]:
    """Split range(count) into parts of nearly equal size, omitting empty ones."""
    edges = [count * part // parts for part in range(parts + 1)]
    return [range(low, high) for low, high in itertools.pairwise(edges) if high > low]


class Clients:
    """``with Clients(...) as clients:`` connects all clients; ``clients.insert(seconds)`` can be called repeatedly."""

    def __init__(self, host: str, port: int, login: Login, count: int, network_pid: int = 0) -> None:
        """:param network_pid: a process whose network namespace the clients join, such as a host's init process."""
        context = multiprocessing.get_context("forkserver")
        context.set_forkserver_preload(["benchmarks.clients"])
        self._workers: list[tuple[Any, Connection]] = []
        for numbers in divided(count, min(count, os.cpu_count() or 1)):
            ours, theirs = context.Pipe()
            process = context.Process(
                target=_work, args=(theirs, host, port, login, list(numbers), network_pid), daemon=True
            )
            process.start()
            theirs.close()
            self._workers.append((process, ours))

    def __enter__(self) -> Clients:
        try:
            self._receive()
        except HarnessError:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_exception: object) -> None:
        for _process, pipe in self._workers:
            pipe.close()
        for process, _pipe in self._workers:
            process.join(_ANSWER_SECONDS)

    def run_on(self, cores: Sequence[int]) -> None:
        for process, _pipe in self._workers:
            os.sched_setaffinity(process.pid, cores)

    def insert(self, seconds: float, statement: str = "") -> Outcome:
        """Run all clients for the given time.

        :param statement: a statement to run instead of the INSERT.
        :raises HarnessError: a client failed.
        """
        now = time.time()
        for _process, pipe in self._workers:
            pipe.send((now, seconds, statement))
        parts: list[Outcome] = self._receive()
        return Outcome(
            commits=sum(part.commits for part in parts),
            seconds=max(part.seconds for part in parts),
            latencies=tuple(latency for part in parts for latency in part.latencies),
            cpu=max(part.cpu for part in parts),
        )

    def _receive(self) -> list[Any]:
        """Receive one message from each process. A string is an error message."""
        messages = []
        for _process, pipe in self._workers:
            try:
                message = pipe.recv() if pipe.poll(_ANSWER_SECONDS) else "no response"
            except EOFError:
                message = "its process exited"
            if isinstance(message, str):
                raise HarnessError(f"a client failed: {message}")
            messages.append(message)
        return messages


def _work(pipe: Connection, host: str, port: int, login: Login, numbers: Sequence[int], network_pid: int) -> None:
    """Run one client process: connect, report readiness, then insert on each request until the pipe is closed."""
    # Ctrl-C reaches the whole process group, but the parent decides when this process exits.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    try:
        if network_pid and ctypes.CDLL(None).setns(os.open(f"/proc/{network_pid}/ns/net", os.O_RDONLY), 0):
            raise OSError(f"cannot enter the network namespace of process {network_pid}")
        connections = [_connect(host, port, login) for _number in numbers]
        pipe.send(None)
        while True:
            pipe.send(_insert(connections, numbers, *pipe.recv()))
    except EOFError:
        return
    except (pymysql.err.Error, OSError) as error:
        with contextlib.suppress(OSError):
            pipe.send(f"{type(error).__name__}: {error}"[:300])


def _connect(host: str, port: int, login: Login) -> Any:
    return pymysql.connect(
        host=host,
        port=port,
        user=login.user,
        password=login.password,
        ssl_ca=login.ca,
        ssl_verify_cert=True,
        ssl_verify_identity=True,
        autocommit=None,
        init_command="SET SESSION autocommit = 1",  # PyMySQL trusts the greeting, which always reports ON
        read_timeout=30,
    )


def _insert(
    connections: Sequence[Any], numbers: Sequence[int], now: float, seconds: float, statement: str = ""
) -> Outcome:
    latencies: list[list[float]] = [[] for _number in numbers]
    failures: list[Exception] = []
    cpu = time.process_time()
    began = time.perf_counter()
    ends = began + seconds

    def client(connection: Any, number: int, mine: list[float]) -> None:
        try:
            for identifier in identifiers(number, now):
                before = time.perf_counter()
                if before >= ends:
                    return
                connection.query(statement or f"INSERT INTO {TABLE} VALUES ({identifier}, {number}, '{NOTE}')")
                mine.append(time.perf_counter() - before)
        except (pymysql.err.Error, OSError) as error:
            failures.append(error)

    threads = [
        threading.Thread(target=client, args=triple, daemon=True)
        for triple in zip(connections, numbers, latencies, strict=True)
    ]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    elapsed = time.perf_counter() - began
    used = time.process_time() - cpu
    if failures:
        raise failures[0]
    every = tuple(latency for mine in latencies for latency in mine)
    return Outcome(len(every), elapsed, every, used / elapsed)
