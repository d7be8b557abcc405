# SPDX-License-Identifier: GPL-3.0-or-later
"""Seeded mutation fuzzing, under a cap on the CPU time and memory of each input."""

from __future__ import annotations

import contextlib
import random
import resource
import signal
import traceback
from pathlib import Path

CPU_SECONDS, MEMORY = 2.0, 256 << 20
_EDGES = (
    b"\0",
    b"\1",
    b"\x7f",
    b"\x80",
    b"\xfb",
    b"\xfc",
    b"\xfd",
    b"\xfe",
    b"\xff",
    b"\0" * 4,
    b"\xff" * 4,
    b"\xff" * 9,
)


def mutate(chance, data, words=_EDGES):
    """Return the bytes with one to three overwrites, insertions, deletions or repetitions."""
    data = bytearray(data)
    for _turn in range(chance.randint(1, 3)):
        at, word = chance.randint(0, len(data)), chance.choice((chance.randbytes(1), chance.choice(words)))
        how = chance.randrange(10)
        if how < 6:
            data[at : at + len(word)] = word
        elif how == 6:
            data[at:at] = word * chance.choice((1, 1, 30, 20_000))
        elif how == 7:
            del data[at : at + chance.randint(1, 8)]
        elif how == 8:
            data[at:at] = data[at : at + chance.randint(1, 40)] * chance.choice((1, 5, 2000))
        else:
            del data[at:]
    return bytes(data)


def _too_slow(*_signal):
    raise AssertionError(f"more than {CPU_SECONDS} s of CPU time")


@contextlib.contextmanager
def capped():
    limits, handler = resource.getrlimit(resource.RLIMIT_AS), signal.signal(signal.SIGVTALRM, _too_slow)
    used = int(Path("/proc/self/statm").read_text().split()[0]) * resource.getpagesize()
    resource.setrlimit(resource.RLIMIT_AS, (used + MEMORY, limits[1]))
    signal.setitimer(signal.ITIMER_VIRTUAL, CPU_SECONDS)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
        resource.setrlimit(resource.RLIMIT_AS, limits)
        signal.signal(signal.SIGVTALRM, handler)


def findings(attempt, seeds, expected):
    """Call ``attempt`` with a generator for each seed. Return the first seed for each place of an unexpected error."""
    found = {}
    for seed in seeds:
        try:
            with capped(), contextlib.suppress(expected):
                attempt(random.Random(seed))
        except Exception as error:  # noqa: BLE001 - any other error is a finding
            frames = traceback.extract_tb(error.__traceback__)
            last = next((each for each in reversed(frames) if "module_utils" in each.filename), frames[-1])
            place = f"{Path(last.filename).name}:{last.lineno}"
            found.setdefault(f"{type(error).__name__} at {place}", (seed, str(error)[:80]))
    return found
