"""Progress messages with the elapsed time."""

from __future__ import annotations

import sys
import time

_STARTED = time.monotonic()


def log_progress(message: str) -> None:
    """Print one progress line to stderr; stdout is reserved for results."""
    print(f"[lab {time.monotonic() - _STARTED:6.1f}s] {message}", file=sys.stderr, flush=True)
