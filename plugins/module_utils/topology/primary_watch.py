# SPDX-License-Identifier: BSD-2-Clause
"""Make a run that holds the cluster lock yield to a failover as soon as the primary stops responding.

Its connections are cut, whatever it is waiting for. The servers see the same as if the run had been killed, which every
run must tolerate anyway, and they release its locks.
"""

from __future__ import annotations

import contextlib
import threading
import time
from typing import Callable, Iterator, Optional

from ..errors import HaError
from ..server.pool import Pool, in_background, no_answer
from ..server.session import ConnectFailed, StatementFailed
from ..server.state import REFUSED, NoAnswer, Observation

POLL_INTERVAL = 0.25
SILENT_FOR = 2.5
"""Seconds without a response after which the run yields. By then a manager has found the primary dead, if it is."""


def primary_lost(name: str, why: str) -> HaError:
    return HaError(
        "primary_lost",
        f"the primary {name} stopped responding, so this run has yielded to a failover ({why})",
        evidence={"member": name},
        next_step="Wait for the manager's failover, or run the playbook lossless.mysql_ha.failover if the primary is"
        " down. Then run again.",
    )


@contextlib.contextmanager
def yielding(observation: Observation, locking: Pool, acting: Callable[[], Pool]) -> Iterator[None]:
    """Watch the primary of the membership record, if the observation has reached it.

    :raises HaError: ``primary_lost``, whatever else the run made of its lost connections.
    """
    primary = observation.by_uuid(observation.term.primary_uuid) if observation.term else None
    if primary is None:
        yield
        return
    mutex, ended = threading.Lock(), threading.Event()
    lost: list[HaError] = []

    def watch(name: str) -> None:
        with contextlib.closing(locking.separate(name, connect_within=SILENT_FOR)) as pool:
            silent = _wait_for_silence(pool, name, ended)
        with mutex:
            if silent and not ended.is_set():
                lost.append(primary_lost(name, silent.message))
                # In this order, so that nothing is sent without the locks.
                acting().abort()
                locking.abort()

    in_background(lambda: watch(primary.name), "primary watch")
    try:
        yield
    except HaError as error:
        if not lost:
            raise
        lost[0].evidence["steps"] = error.evidence.get("steps", [])
    finally:
        with mutex:
            ended.set()
    if lost:
        raise lost[0]


def _wait_for_silence(pool: Pool, name: str, ended: threading.Event) -> Optional[NoAnswer]:
    while True:
        time.sleep(POLL_INTERVAL)
        if ended.is_set():
            return None
        silent = _ping(pool, name)
        if silent and silent.kind == REFUSED:
            silent = _ping(pool, name)  # only the connection may have been killed
        if silent and not silent.alive:
            return silent


def _ping(pool: Pool, name: str) -> Optional[NoAnswer]:
    try:
        pool.session(name).query("SELECT 1", within=SILENT_FOR)
    except (ConnectFailed, StatementFailed) as error:
        return no_answer(name, error, time.monotonic())
    return None
