# SPDX-License-Identifier: GPL-3.0-or-later
"""Polling for a condition, however busy the machine is."""

from __future__ import annotations

import time
from collections.abc import Callable
from typing import Any

DEFAULT_TIMEOUT = 60.0
"""The default timeout in seconds. It is not a performance expectation."""


def eventually(holds: Callable[[], Any], within: float = DEFAULT_TIMEOUT, what: str = "it") -> Any:
    """Poll until ``holds`` returns a true value, and return that value. ``what`` names the condition on timeout.

    Polling takes CPU time from the servers, so the interval grows with the wait.
    """
    began = time.monotonic()
    while not (found := holds()):
        waited = time.monotonic() - began
        assert waited < within, f"{what}: not true within {within:g} s"
        time.sleep(min(0.02 + waited / 10, 0.2))
    return found
