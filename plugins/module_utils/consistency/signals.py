# SPDX-License-Identifier: BSD-2-Clause
"""Handle termination signals so that cleanup runs: stopped appliers are restarted and locks released."""

from __future__ import annotations

import signal
import threading
from contextlib import contextmanager
from typing import Any, Iterator

_SIGNALS = (signal.SIGTERM, signal.SIGHUP)


@contextmanager
def as_exit() -> Iterator[None]:
    """Raise ``SystemExit`` on SIGTERM (service stop) and SIGHUP (lost connection) within this block.

    Only the main thread can install handlers; in other threads this does nothing.
    """
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    before = {number: signal.signal(number, _end) for number in _SIGNALS}
    try:
        yield
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)


@contextmanager
def deferred() -> Iterator[None]:
    """Defer the termination signals until the block ends, so that cleanup is not interrupted."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    received: list[int] = []
    before = {number: signal.signal(number, lambda one, _frame: received.append(one)) for number in _SIGNALS}
    try:
        yield
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
        for one in received[:1]:
            signal.raise_signal(one)


def _end(number: int, _frame: Any) -> None:
    raise SystemExit(128 + number)
