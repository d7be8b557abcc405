# SPDX-License-Identifier: GPL-3.0-or-later
"""Applications with an ordinary account that take what the collection needs: connections and named locks."""

from __future__ import annotations

import contextlib
import threading
from collections.abc import Callable, Iterator, Sequence

import pymysql
import scratch
from waiting import eventually

SHOP = ("shop", "Example-pw-5", 3306)
MAX_CONNECTIONS = 15


def create_account(primary: scratch.Server, *replicas: scratch.Server) -> None:
    primary.sql(f"CREATE USER shop IDENTIFIED BY '{SHOP[1]}'", "GRANT ALL ON shop.* TO shop")
    for replica in replicas:
        replica.catches_up(primary)


@contextlib.contextmanager
def repeating(work: Callable[[scratch.Server], object], servers: Sequence[scratch.Server], pause: float) -> Iterator:
    """Repeat the work in one thread for each entry of ``servers``, whatever MySQL answers."""
    stop = threading.Event()

    def repeat(server: scratch.Server) -> None:
        while not stop.wait(pause):
            with contextlib.suppress(pymysql.MySQLError, OSError):
                work(server)

    for server in servers:
        threading.Thread(target=repeat, args=(server,), daemon=True).start()
    try:
        yield
    finally:
        stop.set()


def wait_until_full(server: scratch.Server) -> None:
    refused = server.status("Connection_errors_max_connections")
    eventually(lambda: server.status("Connection_errors_max_connections") != refused, what="error 1040")


@contextlib.contextmanager
def filling_connections(servers: Sequence[scratch.Server]) -> Iterator[None]:
    """Keep every connection that the servers give, and ask for more every 0.1 s."""
    for server in servers:
        server.sql(f"SET PERSIST max_connections = {MAX_CONNECTIONS}")
    with (
        contextlib.ExitStack() as held,
        repeating(lambda s: held.enter_context(s.connected(*SHOP)), [*servers] * 3, 0.1),
    ):
        for server in servers:
            wait_until_full(server)
        yield
