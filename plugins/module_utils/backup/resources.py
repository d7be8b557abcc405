# SPDX-License-Identifier: BSD-2-Clause
"""What this host can give to a job, and whether a process is working."""

from __future__ import annotations

import contextlib
import os
import time
from typing import Callable, Iterator

MAX_THREADS = 24
"""Each thread needs about 5 MiB, and more would only wait for the disk."""
_BUSY_SHARE = 0.02
"""The share of a core above which mysqld does more than its background tasks."""
_BUSY_BYTES = 16 << 10
"""Likewise, in bytes of disk I/O per second."""


def cores() -> int:
    return min(len(os.sched_getaffinity(0)), MAX_THREADS)


def available_memory(root: str = "/") -> int:
    """Return the bytes that can be used without swapping, within the limits of this process's control groups."""
    return min((_fields(f"{root}proc/meminfo")["MemAvailable"] << 10, *_memory_limits(root)))


def _memory_limits(root: str) -> Iterator[int]:
    groups = dict(line.split(":", 2)[1:] for line in _read(f"{root}proc/self/cgroup").splitlines())
    for controller, name in (("", "memory.max"), ("", "memory.high"), ("memory", "memory.limit_in_bytes")):
        parts = groups.get(controller, "").split("/")
        for depth in range(len(parts)):
            limit = _read(os.path.join(root, "sys/fs/cgroup", controller, *parts[: depth + 1], name)).strip()
            if limit.isdigit():
                yield int(limit)


class Activity:
    """Tells a process that is slow, such as mysqld in crash recovery, from one that hangs."""

    def __init__(self, pid: int, timeout: float, clock: Callable[[], float] = time.monotonic) -> None:
        self._pid, self._timeout, self._clock = pid, timeout, clock
        self._since, self._used = clock(), self._usage()

    def has_stalled(self) -> bool:
        """Return whether the process has used almost no CPU time and disk I/O for a whole timeout."""
        seconds = self._clock() - self._since
        if seconds < self._timeout:
            return False
        cpu, disk = self._usage()
        if cpu - self._used[0] <= _BUSY_SHARE * seconds and disk - self._used[1] <= _BUSY_BYTES * seconds:
            return True
        self._since, self._used = self._clock(), (cpu, disk)
        return False

    def _usage(self) -> tuple[float, int]:
        ticks = _read(f"/proc/{self._pid}/stat").rpartition(")")[2].split()[11:13]
        # This file is unreadable if mysqld has file capabilities.
        disk = _fields(f"/proc/{self._pid}/io")
        return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK"), disk.get("read_bytes", 0) + disk.get("write_bytes", 0)


def _fields(path: str) -> dict[str, int]:
    return {words[0].rstrip(":"): int(words[1]) for words in map(str.split, _read(path).splitlines())}


def _read(path: str) -> str:
    with contextlib.suppress(OSError), open(path, encoding="utf-8", errors="replace") as file:
        return file.read()
    return ""
