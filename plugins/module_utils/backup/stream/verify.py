# SPDX-License-Identifier: BSD-2-Clause
"""Verify the archived binlog: every byte is what the source sent, and no transactions are missing between files.

A file is intact if its checksum matches the index. Only on a mismatch are its events scanned, whose own checksums
locate the first wrong byte.
"""

from __future__ import annotations

import dataclasses
import hashlib
import json
import os
from typing import Any, Callable, Iterator, Optional

from ...errors import HaError
from ...files import durable_file
from ...gtid import EMPTY, GtidSet
from ...units import format_size
from .. import file_codec, index, left_offsite
from ..index import Closed, Epoch, Removed
from ..repository import Repository
from .archive import INDEX, STATUS
from .contents import read
from .partial_binlog import ENDING

_CHUNK = 1 << 20
ReportProgress = Callable[[str], None]


@dataclasses.dataclass(frozen=True)
class Problem:
    """A defect that the verification found in the archived binlog.

    :param offset: the position in the stored file; None if the problem has no single position.
    """

    code: str
    file: str
    why: str
    offset: Optional[int] = None

    def as_result(self) -> dict[str, Any]:
        return vars(self)


@dataclasses.dataclass
class Verified:
    """The result of a verification. ``gtids``: the transactions in the intact files."""

    files: int = 0
    size: int = 0
    transactions: int = 0
    gtids: GtidSet = EMPTY
    problems: tuple[Problem, ...] = ()


def verify(
    repository: Repository, key: Optional[bytes] = None, report_progress: ReportProgress = lambda _line: None
) -> Verified:
    """Verify every archived file. The archiver may keep running.

    :raises HaError: ``index_broken``, ``archive_unreadable``.
    """
    try:
        lines = list(durable_file.read_complete_lines(os.open(os.path.join(repository.stream, INDEX), os.O_RDONLY)))
    except FileNotFoundError:
        return Verified()
    except OSError as error:
        raise HaError("archive_unreadable", f"{repository.stream}: {error.strerror}") from error
    entries = list(index.entries(lines))
    removed = {(each.epoch, each.file) for each in entries if isinstance(each, Removed)}
    closed = [each for each in entries if isinstance(each, Closed) and (each.epoch, each.file) not in removed]
    left = left_offsite.read(repository).files
    closed = [each for each in closed if (each.epoch, each.file) not in left]
    found = Verified()
    problems = list(_missing_between([each for each in entries if isinstance(each, Closed)], removed))
    for number, entry in enumerate(closed, 1):
        file_problems = list(_file(repository, entry, key))
        problems += file_problems
        found.files, found.size = found.files + 1, found.size + entry.size
        if not file_problems:
            found.transactions += entry.transactions
            found.gtids |= entry.gtids
        report_progress(f"{number} of {len(closed)} files, {format_size(found.size)}, {len(problems)} problems")
    epochs = [each for each in entries if isinstance(each, Epoch)]
    if epochs:
        problems += _open_file(repository, epochs[-1].name, key)
    found.problems = tuple(problems)
    return found


def verified(
    directory: str, key_file: str = "", report_progress: ReportProgress = lambda _line: None
) -> dict[str, Any]:
    """Run ``verify`` and raise an error if it finds a problem.

    :raises HaError: ``stream_broken`` with every problem; and as ``verify``.
    """
    found = verify(Repository.open(directory), file_codec.read_key(key_file) if key_file else None, report_progress)
    if found.problems:
        first = found.problems[0]
        position = "" if first.offset is None else f", at byte {first.offset}"
        more = f" (and {len(found.problems) - 1} more)" if len(found.problems) > 1 else ""
        raise HaError(
            "stream_broken",
            f"{first.file}{position}: {first.why}{more}",
            evidence={"problems": [each.as_result() for each in found.problems]},
            next_step="Restore these files from the off-site copy. Without them, no point in time between them and the"
            " next full backup can be restored, so take a full backup now.",
        )
    return {"files": found.files, "size": found.size, "transactions": found.transactions, "gtids": str(found.gtids)}


def _missing_between(closed: list[Closed], removed: set[tuple[str, str]]) -> Iterator[Problem]:
    """Check that, within an epoch, each file starts where the previous one ended.

    ``closed`` includes the removed files: retention may keep those before a fork, and remove later ones.
    """
    for before, after in zip(closed, closed[1:]):
        lacking = after.previous - (before.previous | before.gtids)
        if before.epoch == after.epoch and lacking and (before.epoch, before.file) not in removed:
            name = os.path.join(after.epoch, after.stored)
            yield Problem(
                "transactions_missing", name, f"transactions are missing between {before.file} and this file: {lacking}"
            )


def _file(repository: Repository, entry: Closed, key: Optional[bytes]) -> Iterator[Problem]:
    name = os.path.join(entry.epoch, entry.stored)
    path = os.path.join(repository.stream, name)
    digest = hashlib.sha256()
    try:
        with open(path, "rb", buffering=0) as file:
            while chunk := file.read(_CHUNK):
                digest.update(chunk)
    except FileNotFoundError:
        yield Problem("file_missing", name, "it is in the index but not on disk")
        return
    except OSError as error:
        yield Problem("file_unreadable", name, error.strerror or str(error))
        return
    if digest.hexdigest() == entry.stored_sha256:
        return
    try:
        broken = read(file_codec.read_chunks(path, key)).broken
        at, why = (broken.offset, str(broken)) if broken else (None, "its checksum does not match the index")
    except HaError as error:
        offset = error.evidence.get("offset")
        at, why = (int(offset) if offset is not None else None), error.message
    yield Problem("file_damaged", name, why, at)


def _position(repository: Repository, epoch: str, file: str) -> int:
    """Return how many bytes of the file the archiver has reported as durable."""
    try:
        with open(os.path.join(repository.stream, STATUS), encoding="utf-8") as status:
            reported = json.load(status)
        return int(reported["position"]) if (reported["epoch"], reported["file"]) == (epoch, file) else 0
    except (OSError, ValueError, KeyError):
        return 0


def _open_file(repository: Repository, epoch: str, key: Optional[bytes]) -> Iterator[Problem]:
    """Verify the file that is being received: it may end anywhere, but must be valid up to there."""
    directory = os.path.join(repository.stream, epoch)
    for name in sorted(os.listdir(directory)):
        if ENDING not in name or name.endswith(".new"):
            continue
        path = os.path.join(directory, name)
        size = os.path.getsize(path)
        readable = 0

        def counted(path: str = path) -> Iterator[bytes]:
            nonlocal readable
            for chunk in file_codec.read_chunks(path, key, unfinished=True):
                readable += len(chunk)
                yield chunk

        try:
            broken = read(counted()).broken
        except HaError as error:
            if error.code.startswith(("stored_key_", "config_")):
                raise  # a problem with the key says nothing about the file
            yield Problem("file_damaged", os.path.join(epoch, name), error.message)
            continue
        known = _position(repository, epoch, name.partition(ENDING)[0])
        if readable < known:
            why = f"{known} bytes were reported as durable, but only {readable} can be read"
            yield Problem("file_damaged", os.path.join(epoch, name), why)
            continue
        # A file that is being written may end inside an event; a damaged event has more data after it.
        if broken is not None and not str(broken).startswith("the file ends inside") and broken.offset < size:
            yield Problem("file_damaged", os.path.join(epoch, name), str(broken), broken.offset)
