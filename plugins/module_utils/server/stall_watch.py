# SPDX-License-Identifier: BSD-2-Clause
"""Watch a long statement from a second connection, and abort it when it makes no more progress.

A statement that ends soon costs no connection. If its progress cannot be read, the timeout is an ordinary one.
"""

from __future__ import annotations

import contextlib
import threading
import time
from typing import Any, Callable, Iterator, Mapping, Protocol, Sequence

from ..errors import HaError

_POLLS_PER_TIMEOUT = 4
_WORK_DONE = """SELECT SUM(VARIABLE_VALUE) AS work FROM performance_schema.status_by_thread
    WHERE THREAD_ID = PS_THREAD_ID(%s) AND (LEFT(VARIABLE_NAME, 8) = 'Handler_' OR VARIABLE_NAME = 'Bytes_sent')"""


class Observer(Protocol):
    def one(self, sql: str, values: Sequence[Any] = (), *, within: float) -> Mapping[str, Any]:
        """See ``Session.one``."""

    def close(self) -> None:
        """Close the connection."""


@contextlib.contextmanager
def watched(
    connection_id: int, timeout: float, connect: Callable[[], Observer], abort: Callable[[], None]
) -> Iterator[None]:
    """Call ``abort`` if that connection reads, writes and sends no row for ``timeout`` seconds of the block."""
    ended, interval = threading.Event(), timeout / _POLLS_PER_TIMEOUT

    def watch() -> None:
        last, moved_at = None, time.monotonic()
        while not ended.wait(interval):
            with contextlib.suppress(HaError), contextlib.closing(connect()) as observer:
                work = observer.one(_WORK_DONE, (connection_id,), within=float(timeout))["work"]
                if work != last:
                    last, moved_at = work, time.monotonic()
            if time.monotonic() - moved_at >= timeout and not ended.is_set():
                abort()
                return

    threading.Thread(target=watch, name="stall-watch", daemon=True).start()
    try:
        yield
    finally:
        ended.set()
