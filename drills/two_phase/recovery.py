"""What crash recovery did according to the server's error log, and how it changed the binlog. Pure."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass

from drills.two_phase.binlog import Scan

# "Successfully committed 2, rolled back 4 internal transaction(s)."; either may be missing. Failures follow, if any.
_ENGINE = re.compile(r"Crash recovery finished in InnoDB engine\. (.*)")
_FAILED = "Failed to "
_COMMITTED = re.compile(r"committed (\d+)")
_ROLLED_BACK = re.compile(r"rolled back (\d+)")
_TRIMMED = re.compile(r"size is (\d+), but recovered up to (\d+)")


@dataclass(frozen=True)
class Recovered:
    """A crash recovery. ``committed``: transactions prepared in the engine and present in the binlog. ``rolled_back``:
    prepared but not in the binlog. ``trimmed``: bytes truncated from the binlog. ``failed``: logged failures.
    """

    committed: int = 0
    rolled_back: int = 0
    trimmed: int = 0
    failed: tuple[str, ...] = ()


def read_log(text: str) -> Recovered:
    """Parse ``text``, the error log since the server was killed."""
    trims = [(int(size), int(whole)) for size, whole in _TRIMMED.findall(text)]
    lines = [line.strip() for line in _ENGINE.findall(text)]
    done = " ".join(line.partition(_FAILED)[0] for line in lines)
    return Recovered(
        sum(map(int, _COMMITTED.findall(done))),
        sum(map(int, _ROLLED_BACK.findall(done))),
        sum(size - whole for size, whole in trims),
        tuple(line for line in lines if _FAILED in line),
    )


def left_wrong(before: Mapping[str, Scan], after: Mapping[str, Scan]) -> list[str]:
    """Return a message for each invalid change to the binlog. Recovery must truncate exactly the incomplete tail.

    :param before: the files by name after the kill; ``after``: after the restart.
    """
    found = []
    for name, dead in sorted(before.items()):
        alive = after.get(name)
        if alive is None:
            # Recovery may remove a file that was just being created.
            found += [f"{name} is gone"] if dead.transactions else []
        elif alive.torn:
            found.append(f"{name} ends with {alive.torn} bytes of an incomplete transaction after recovery")
        elif (alive.transactions, alive.last_began) != (dead.transactions, dead.last_began):
            found.append(
                f"{name} had {dead.transactions} complete transactions, and {alive.transactions} after recovery"
            )
    return found
