# SPDX-License-Identifier: BSD-2-Clause
"""Execution of one statement with a time limit, without interrupting any other statement.

KILL QUERY targets a connection, not a statement. If it arrives late, it interrupts the connection's next statement.
Therefore:

* The kill is sent, and its response awaited, under a mutex that the end of the statement also takes. No kill is sent
  after the statement has ended, and the connection is not reused while a kill is in flight.
* The kill is repeated until the statement ends, because the first one may reach the server before the statement.
* A kill that arrives just as the statement ends may leave the kill flag set. An empty statement consumes it.
* A kill that got no response may still arrive. The connection is closed, so that the kill has no target.
* A statement that got no response may still take effect. Its connection is killed on the server.
"""

from __future__ import annotations

import functools
import threading
from typing import Callable, Optional

from ..mysql_errors import ER
from .pool import in_background
from .session import Session, StatementFailed

AGAIN_EVERY = 0.05
"""Interval in seconds between kills. The first kill may arrive before the statement, and have no effect."""


class _Watchdog:
    """A thread that interrupts connection ``thread`` when the time limit expires, unless ``end`` is called first.

    ``sent``: a kill was sent. ``answered``: the server confirmed the kill, or reported that the connection no longer
    exists.
    """

    def __init__(self, thread: int, budget: float, killer: Session, within: float) -> None:
        self.sent = False
        self.answered = False
        self._target = thread
        self._budget = budget
        self._killer = killer
        self._within = within
        self._mutex = threading.Lock()
        self.ended = threading.Event()
        self._thread = threading.Thread(target=self._watch, name="budget", daemon=True)
        self._thread.start()

    def _watch(self) -> None:
        pause = self._budget
        while not self.ended.wait(pause):
            if not self._interrupt():
                return
            pause = AGAIN_EVERY

    def _interrupt(self) -> bool:
        """Send one kill. Return False if no further kill should be sent."""
        with self._mutex:
            if self.ended.is_set():
                return False
            self.sent = True
            try:
                self._killer.execute(f"KILL QUERY {int(self._target)}", within=self._within)
                self.answered = True
            except StatementFailed as error:
                self.answered = error.errno == ER.NO_SUCH_THREAD
                return False
        return True

    def end(self) -> None:
        """Record the end of the statement, and wait until any kill in flight has completed or timed out."""
        with self._mutex:
            self.ended.set()
        self._thread.join()


def execute(
    session: Session,
    sql: str,
    *,
    budget: float,
    within: float,
    connect: Callable[[], Session],
    meanwhile: Optional[Callable[[threading.Event], None]] = None,
) -> None:
    """Execute a statement for at most ``budget`` seconds, discarding its rows.

    :param within: timeout in seconds for each other step: the kill, and the end of the statement after the kill.
    :param connect: opens a second connection to the same server, for the kill. It is opened before the statement is
        sent, because the time limit cannot be enforced without it.
    :param meanwhile: runs in the background, with an event that marks the end. Its failure is ignored.
    :raises ConnectFailed: from ``connect``; the statement was not sent.
    :raises StatementFailed: like ``Session.query``, with ``errno`` 1317 if the time limit expired. A
        statement that completes just as the limit expires counts as successful.
    """
    killer = connect()
    try:
        thread = session.thread_id
        watch = _Watchdog(thread, budget, killer, within)
        try:
            if meanwhile:
                in_background(functools.partial(meanwhile, watch.ended))
            session.execute(sql, within=budget + within)
        finally:
            watch.end()
            if not session.usable:
                _end_connection(killer, thread, within)
            elif watch.sent:
                _clear_pending_kill(session, watch.answered, within)
    finally:
        killer.close()


def _clear_pending_kill(session: Session, answered: bool, within: float) -> None:
    """Ensure that a kill that was sent cannot interrupt the next statement on this connection."""
    if not answered:
        session.close()
        return
    try:
        session.execute("DO 0", within=within)
    except StatementFailed as error:
        if error.errno != ER.QUERY_INTERRUPTED:
            session.close()


def _end_connection(killer: Session, thread: int, within: float) -> None:
    """Kill the connection of an unanswered statement, so that it cannot take effect later, if the server responds."""
    if not killer.usable:
        return
    try:
        killer.execute(f"KILL CONNECTION {int(thread)}", within=within)
    except StatementFailed:
        killer.close()
