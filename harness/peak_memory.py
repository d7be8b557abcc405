"""The peak memory of the collection's Python processes: those on the lab's hosts, and ansible-playbook."""

from __future__ import annotations

import contextlib
import os
import re
import threading
from pathlib import Path


class PeakMemory:
    """Samples the kernel's high-water marks during a block. ``process`` is the one with ``mebibytes``."""

    def __init__(self) -> None:
        self.mebibytes, self.process = 0.0, ""
        self._ended = threading.Event()
        self._thread = threading.Thread(target=self._watch)

    def __enter__(self) -> PeakMemory:
        self._thread.start()
        return self

    def __exit__(self, *_error: object) -> None:
        self._ended.set()
        self._thread.join()

    def _watch(self) -> None:
        own = os.readlink("/proc/self/ns/pid")
        while not self._ended.wait(0.5):
            for process in Path("/proc").glob("[0-9]*"):
                with contextlib.suppress(OSError):
                    name = (process / "comm").read_text()
                    if name.startswith("ansible") or (
                        name.startswith("python") and os.readlink(process / "ns/pid") != own
                    ):
                        self._sample(process)

    def _sample(self, process: Path) -> None:
        found = re.search(r"VmHWM:\s+(\d+)", (process / "status").read_text())
        if found and int(found[1]) / 1024 > self.mebibytes:
            words = (process / "cmdline").read_text().split("\0")[:3]
            self.mebibytes, self.process = int(found[1]) / 1024, " ".join(map(os.path.basename, words))
