# SPDX-License-Identifier: BSD-2-Clause
"""Decide whether to commit a *wake-up transaction*, because an acknowledgement may have been lost. Pure.

A replica acknowledges only what it is sent. One that reconnects and already has the waiting transaction is sent
nothing, so the commit waits for the next one. None may come: the waiting heartbeat holds its row lock, and without a
heartbeat no client is let in. Acknowledgements are cumulative, so any further transaction ends the wait. It needs k
acknowledgements like every other, so a wrong decision costs one row change and never a guarantee.
"""

from __future__ import annotations

import dataclasses
from typing import Mapping, Optional

from .lease import LocalStatus

FIRST_REPEAT = 2.0
"""Seconds of waiting before a wake-up without a reconnect. The pause then doubles, since each blocks a session."""

_AGE_RESOLUTION = 1.0


@dataclasses.dataclass(frozen=True)
class Wait:
    """The state of a server that has no recent heartbeat.

    :param seconds: the time since the last acknowledged heartbeat was sent, or since ``may_wait`` became true.
    :param is_first: ``seconds`` counts from ``may_wait``, so a commit may have waited for longer.
    :param sessions: the number of sessions that wait for an acknowledgement.
    :param dump_ages: the age of each binlog dump thread, by ID, in whole seconds.
    :param confirmed: k replicas report that they receive from this server.
    """

    seconds: float
    is_first: bool
    sessions: int
    clients: int
    wait_count: int
    dump_ages: Mapping[int, float]
    confirmed: bool


@dataclasses.dataclass(frozen=True)
class WakeUp:
    """The last wake-up of this wait: ``Wait.seconds`` at that time, and the dump threads that could send it."""

    seconds: float = 0.0
    dumps: frozenset[int] = frozenset()


def may_wait(seen: Optional[LocalStatus]) -> bool:
    """Return whether the server can commit. A membership record may wait before it is open to clients or heartbeats."""
    return seen is not None and seen.term is not None and not (seen.super_read_only or seen.offline)


def next_wake_up(wait: Wait, last: WakeUp) -> Optional[WakeUp]:
    """Return the wake-up that is due now, or None."""
    if not wait.sessions or wait.clients < wait.wait_count:
        return None
    reconnected = any(
        dump not in last.dumps and (wait.is_first or age <= wait.seconds + _AGE_RESOLUTION)
        for dump, age in wait.dump_ages.items()
    )
    unexplained = wait.confirmed and wait.seconds >= max(FIRST_REPEAT, 2 * last.seconds)
    return WakeUp(wait.seconds, frozenset(wait.dump_ages)) if reconnected or unexplained else None
