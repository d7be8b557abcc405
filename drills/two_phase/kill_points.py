"""When to kill the server: at a random time under load, or aimed at a stage of a commit."""

from __future__ import annotations

import contextlib
import itertools
import random
import threading
import time
from collections.abc import Sequence
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Any

import pymysql

from drills.errors import DrillError
from drills.two_phase import load
from drills.two_phase.clients import BackgroundStatements, Client
from harness.side_server import STATEMENT_SECONDS, Server

UNDER_LOAD, NO_ACKNOWLEDGER, WRITING = "under_load", "no_acknowledger", "while_the_log_is_written"
ALTERING, ROTATING, RECOVERING = "while_a_table_is_altered", "while_the_log_is_rotated", "again_while_it_recovers"

DESCRIPTIONS = {
    UNDER_LOAD: "at a random time",
    NO_ACKNOWLEDGER: "commits wait for an acknowledgement that never comes: in the binlog, not committed in the engine",
    WRITING: "a large transaction is being copied into the binlog",
    ALTERING: "a table that all clients write to is being altered",
    ROTATING: "the binlog is rotated repeatedly",
    RECOVERING: "at a random time, and again during crash recovery",
}
_SHARES = {UNDER_LOAD: 18, WRITING: 9, NO_ACKNOWLEDGER: 8, ALTERING: 6, RECOVERING: 5, ROTATING: 4}
"""Shares out of fifty."""

_WAITS = "Waiting for semi-sync ACK%"
_SOON = 30.0


@dataclass(frozen=True)
class Instant:
    """A kill time, drawn from a seed. ``load``: seconds of load before it. ``delay``: seconds from the targeted stage
    to the kill. ``share``: the fraction of the large transaction to wait for. ``rows``: that transaction's rows.
    """

    number: int
    seed: int
    aim: str
    load: float
    delay: float
    share: float
    rows: int

    def as_dict(self) -> dict[str, Any]:
        return asdict(self)


def seed_of(session: int, number: int, aim: str) -> int:
    """Return the seed of one round. It encodes the aim, so that one number replays the round."""
    names = list(DESCRIPTIONS)
    return random.Random(f"{session} {number}").randrange(1 << 28) * len(names) + names.index(aim)


def aim_of(seed: int) -> str:
    names = list(DESCRIPTIONS)
    return names[seed % len(names)]


def order(session: int, rounds: int) -> list[str]:
    """Return the aims of the rounds, weighted by share, in random order. With six rounds or more, all aims occur."""
    weighted = [aim for aim, share in _SHARES.items() for _each in range(share)]
    chance = random.Random(session)
    chance.shuffle(weighted)
    first = list(_SHARES) if rounds >= len(_SHARES) else []
    for aim in first:
        weighted.remove(aim)
    chosen = list(itertools.islice(itertools.chain(first, itertools.cycle(weighted)), rounds))
    chance.shuffle(chosen)
    return chosen


def draw(number: int, seed: int) -> Instant:
    chance = random.Random(seed)
    return Instant(
        number,
        seed,
        aim_of(seed),
        load=round(chance.uniform(0.4, 2.4), 3),
        delay=round(chance.uniform(0.0, 0.4), 4),
        share=round(chance.uniform(0.02, 0.98), 4),
        rows=chance.randrange(12, 40),
    )


def kill_at(server: Server, pid: int, instant: Instant, clients: Sequence[Client]) -> dict[str, Any]:
    """Kill the server at that instant, while the clients write.

    :returns: observations: ``waiting`` (numbers of the clients whose commit waited), ``written`` (bytes).
    """
    time.sleep(instant.load)
    if instant.aim == NO_ACKNOWLEDGER:
        return _no_acknowledger(server, pid, instant, clients)
    if instant.aim == WRITING:
        return _writing(server, pid, instant)
    if instant.aim in (ALTERING, ROTATING):
        return _meanwhile(server, pid, instant)
    server.kill(pid)
    return {}


def kill_during_recovery(server: Server, instant: Instant) -> float:
    """Start the server and kill it during or right after crash recovery. Return the seconds until the kill."""
    began = time.monotonic()
    server.begin_start()
    pid = server.pid()
    time.sleep(instant.delay * 2)
    took = time.monotonic() - began
    server.kill(pid)
    return took


def _no_acknowledger(server: Server, pid: int, instant: Instant, clients: Sequence[Client]) -> dict[str, Any]:
    with server.session() as cursor:
        cursor.execute("SET GLOBAL rpl_semi_sync_source_enabled = ON")
        ends = time.monotonic() + _SOON
        while not _waiting(cursor):
            if time.monotonic() > ends:
                raise DrillError(f"no commit waits {_SOON:g} s after semi-sync was switched on")
            time.sleep(0.005)
        time.sleep(instant.delay)
        waiting = _waiting(cursor)
        server.kill(pid)
    # A commit that started after the count waits too; one that was counted cannot have finished.
    return {"waiting": sorted(client.number for client in clients if client.connection_id in waiting)}


def _waiting(cursor: Any) -> set[int]:
    cursor.execute(
        "SELECT PROCESSLIST_ID AS id FROM performance_schema.threads WHERE PROCESSLIST_STATE LIKE %s", (_WAITS,)
    )
    return {int(row["id"]) for row in cursor.fetchall()}


def _writing(server: Server, pid: int, instant: Instant) -> dict[str, Any]:
    """Kill the server once the binlog's file size shows that a fraction of the large transaction is written."""
    connection = server.connect(load.SCHEMA)
    with connection.cursor() as cursor:
        cursor.execute("TRUNCATE TABLE bulk")
        connection.begin()
        for number in range(instant.rows):
            step = load.bulk_row(number)
            cursor.execute(step.statement, step.values)
    wanted = int(instant.share * instant.rows * load.BULK_ROW)
    first = server.binlogs()[-1]
    before = _written(server, first)
    committing = threading.Thread(target=_commit, args=(connection,), daemon=True)
    committing.start()
    ends = time.monotonic() + _SOON
    written = 0
    while written < wanted and committing.is_alive() and time.monotonic() < ends:
        written = _written(server, first) - before
    late = not committing.is_alive()
    server.kill(pid)
    committing.join(STATEMENT_SECONDS)
    return {"written": written, "wanted": wanted, "late": late}


def _written(server: Server, first: Path) -> int:
    """Return the size of the binlog from that file on, because it may be rotated meanwhile."""
    return sum(file.stat().st_size for file in server.binlogs() if file.name >= first.name)


def _commit(connection: Any) -> None:
    with contextlib.suppress(pymysql.err.MySQLError, OSError):
        connection.commit()


def _meanwhile(server: Server, pid: int, instant: Instant) -> dict[str, Any]:
    chance = random.Random(instant.seed)
    alterations = (load.Step(load.alteration(chance)) for _each in itertools.count())
    rotations = itertools.repeat(load.Step("FLUSH BINARY LOGS"))
    with BackgroundStatements(server, alterations if instant.aim == ALTERING else rotations) as doing:
        time.sleep(instant.delay + (0.3 if instant.aim == ALTERING else 0.0))
        server.kill(pid)
    return {"done": doing.done}
