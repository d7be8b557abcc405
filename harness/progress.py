"""Progress messages on stderr."""

from __future__ import annotations

import sys
import time


def log_progress(text: str) -> None:
    sys.stderr.write(f"[bench {time.strftime('%T')}] {text}\n")
    sys.stderr.flush()
