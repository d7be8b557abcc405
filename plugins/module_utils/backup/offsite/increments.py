# SPDX-License-Identifier: BSD-2-Clause
"""The increments of the open binlog file in the off-site copy. Pure.

An increment is one JSON line, followed by a byte range of the file as it is stored, which may be encrypted. The line
has the file's name and the archiver's status, which says how far the file is complete. The range is empty if only the
status is new. Its name is::

    open/EPOCH/after-FILE/TRANSACTIONS-MILLISECONDS-BEGIN-END-BEFORE-AFTER-CHECKSUM

The directory names the last closed file before it, so the index on the remote determines which increments apply.
BEFORE and AFTER are checksums of the file up to BEGIN and up to END. An increment therefore fits only the bytes that it
was cut from, also after the archiver truncated or rewrote the file, and two hosts never give different contents the
same name.
"""

from __future__ import annotations

import dataclasses
import hashlib
import json
import re
from typing import Any, Iterable, Mapping, NamedTuple, Optional

from ..index import Closed, Entry, Epoch
from ..names import is_safe_path

OPEN = "open"
_NAME = re.compile(
    r"(\d{12}|[1-9]\d{12,19})-(\d{13})-(\d{12})-(\d{12})-([0-9a-f]{24})-([0-9a-f]{24})-([0-9a-f]{32})", re.ASCII
)
_PREFIX_DIGITS, _CHECKSUM_DIGITS = 24, 32


class Prefix(NamedTuple):
    """The first ``size`` bytes of a file, identified by the start of their SHA-256."""

    size: int
    digest: str

    @classmethod
    def of(cls, size: int, sha256: str) -> Prefix:
        return cls(size, sha256[:_PREFIX_DIGITS])


NOTHING = Prefix.of(0, hashlib.sha256().hexdigest())


@dataclasses.dataclass(frozen=True, order=True)
class Increment:
    """The name of an increment. The newest sorts last, even if a clock was wrong.

    :param transactions: the number of archived transactions; ``at_ms``: the time of the archiver's status.
    :param checksum: the start of the SHA-256 of the whole increment.
    """

    transactions: int
    at_ms: int
    before: Prefix
    after: Prefix
    checksum: str

    @classmethod
    def of(cls, transactions: int, at: float, before: Prefix, after: Prefix, sha256: str) -> Increment:
        return cls(transactions, int(at * 1000), before, after, sha256[:_CHECKSUM_DIGITS])

    def name(self, directory: str) -> str:
        span = f"{self.before.size:012}-{self.after.size:012}-{self.before.digest}-{self.after.digest}"
        return f"{directory}/{self.transactions:012}-{self.at_ms:013}-{span}-{self.checksum}"

    def matches(self, sha256: str) -> bool:
        return sha256.startswith(self.checksum)


def directory_after(entries: Iterable[Entry]) -> str:
    """Return the directory for the increments of the file that follows this index; "" if it has no epoch."""
    epoch = last = ""
    for entry in entries:
        if isinstance(entry, Epoch):
            epoch, last = entry.name, ""
        elif isinstance(entry, Closed) and entry.epoch == epoch:
            last = entry.file
    return f"{OPEN}/{epoch}/{f'after-{last}' if last else 'first'}" if epoch else ""


def position_of(directory: str) -> tuple[str, str]:
    """Return the epoch of a directory, and the closed file before its increments or ""."""
    _open, epoch, place = directory.split("/")
    return epoch, place.partition("after-")[2]


def parse(listed: Iterable[str]) -> list[Increment]:
    """Return the increments among the remote names of one directory, oldest first."""
    matches = (_NAME.fullmatch(name.split("/", 3)[-1]) for name in listed)
    return sorted(
        Increment(int(m[1]), int(m[2]), Prefix(int(m[3]), m[5]), Prefix(int(m[4]), m[6]), m[7]) for m in matches if m
    )


def newest_chain(found: Iterable[Increment]) -> tuple[Increment, ...]:
    """Return the newest increment that can be reached from the start of the file, preceded by those that lead to it."""
    every = sorted(found, key=lambda each: each.before.size)
    # For each prefix, the longest increment that ends there.
    reached: dict[Prefix, Optional[Increment]] = {NOTHING: None}
    for each in every:
        if each.before in reached and each.after.size > each.before.size:
            reached.setdefault(each.after, each)
    link = max((each for each in every if each.before in reached), default=None)
    chain = []
    while link is not None:
        chain.append(link)
        link = reached[link.before]
    return tuple(reversed(chain))


def header(stored: str, status: Mapping[str, Any]) -> bytes:
    """Return the first line of an increment. ``stored``: the name of the open file in its epoch's directory."""
    return json.dumps({"stored": stored, "status": status}).encode() + b"\n"


def parse_header(line: bytes) -> tuple[str, dict[str, Any]]:
    """Parse a line that ``header`` built. Return the name of the stored file and the archiver's status.

    :raises ValueError: the line is not a header, or names a file outside its directory.
    """
    try:
        found = json.loads(line)
        stored, status = found["stored"], dict(found["status"])
        valid = is_safe_path(stored) and "/" not in stored and stored.startswith(f"{status['file']}.part")
    except (TypeError, KeyError, AttributeError, RecursionError) as error:
        raise ValueError("its first line is invalid") from error
    if not valid:
        raise ValueError("it has an invalid file name")
    return stored, status
