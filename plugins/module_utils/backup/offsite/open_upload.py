# SPDX-License-Identifier: BSD-2-Clause
"""Upload the open binlog file in increments; see ``increments``. It is copied as stored, and never decrypted.

The archiver only appends, with two exceptions. It truncates an incomplete last transaction and receives it again, so
the bytes since the last complete transaction are compared again before each upload. And when it reopens an encrypted
file, it encrypts all of it anew, which is then uploaded from the start.
"""

from __future__ import annotations

import dataclasses
import hashlib
import os
import shutil
from typing import Any, BinaryIO, Callable, Iterator, Mapping, Optional

from ...errors import HaError
from ...gtid import GtidSet
from ...services import fault_points
from ..file_codec import ENC
from . import increments
from .increments import Increment, Prefix
from .remote import Remote

MERGE_COUNT, MERGE_SIZE = 64, 16 << 20
"""So many increments of less than this total size are uploaded once more as one, to keep the download short."""
RENEW_AFTER = 14 * 86400.0
"""Seconds after which an increment is no longer built on, because the remote's lifecycle rules will expire it."""
_HEAD = 64
"""Bytes that identify a file; those of an encrypted one include its random salt."""
_CHUNK = 1 << 20


@dataclasses.dataclass(frozen=True)
class _Mark:
    """A prefix of the file that is verified on the remote. ``sha`` has hashed exactly that prefix."""

    size: int
    sha: hashlib._Hash

    @property
    def prefix(self) -> Prefix:
        return Prefix.of(self.size, self.sha.hexdigest())

    def extended(self, file: BinaryIO, end: int, write: Callable[[bytes], object] = len) -> _Mark:
        """Return the mark at ``end``, or at the end of the file if that is earlier. ``write`` gets the new bytes."""
        size, sha = self.size, self.sha.copy()
        for chunk in _chunks(file, size, end):
            sha.update(chunk)
            write(chunk)
            size += len(chunk)
        return _Mark(size, sha)


class OpenFileUpload:
    """Uploads the open binlog file in increments, and moves on to each new open file."""

    def __init__(self, remote: Remote, outgoing: str, clock: Callable[[], float]) -> None:
        """Prepare to upload increments to the remote.

        :param outgoing: a local directory for the increment that is being uploaded.
        """
        self._remote = remote
        self._outgoing = outgoing
        self._clock = clock
        self._identity: Optional[tuple[str, int, bytes]] = None
        self._marks: list[_Mark] = []
        """The bytes before the first can no longer change."""
        self._merge_from = _Mark(0, hashlib.sha256())
        self._unmerged = 0
        self._transactions: Optional[int] = None

    def forget(self) -> None:
        """Make the next upload look at what the remote has."""
        self._identity = None

    def upload(self, directory: str, path: str, status: Mapping[str, Any]) -> None:
        """Upload what is new in the file, and read it back.

        :param status: the archiver's, read before this call: the file then has every transaction that it names.
        :raises HaError: ``offsite_failed``.
        :raises OSError: ``FileNotFoundError`` if the file was closed meanwhile.
        """
        with open(path, "rb", buffering=0) as file:
            info = os.fstat(file.fileno())
            # A position in the binlog is not one in the encrypted file, whose complete frames can all be read.
            end = info.st_size if path.endswith(ENC) else min(info.st_size, int(status["position"]))
            identity, known = (directory, info.st_ino, file.read(_HEAD)), self._identity
            self._identity = None  # until this upload has succeeded
            if identity == known:
                self._marks = _matching(file, self._marks[0], [mark.prefix for mark in self._marks[1:]], end)
            else:
                self._resume(directory, file, end, float(status["at"]))
            transactions = len(GtidSet.parse(status["durable"]))
            if self._transactions is not None and transactions > self._transactions:
                # A transaction was completed after the last mark, so nothing before that will be truncated.
                del self._marks[:-1]
            begin = self._begin(end)
            head = increments.header(os.path.basename(path), {**status, "uploaded_at": self._clock()})
            mark, sha256 = self._spool(directory, head, file, begin, end)
        self._send(directory, Increment.of(transactions, float(status["at"]), begin.prefix, mark.prefix, sha256))
        is_merged = begin.size < self._marks[-1].size
        if mark.size > self._marks[-1].size:
            self._marks.append(mark)
            self._unmerged += 1
        if is_merged:
            self._merge_from, self._unmerged = self._marks[-1], 0
        self._identity, self._transactions = identity, transactions

    def _resume(self, directory: str, file: BinaryIO, end: int, at: float) -> None:
        """Continue the increments on the remote, also another host's, as far as they match the file."""
        usable = {e for e in increments.parse(self._remote.listing(directory)) if e.at_ms > (at - RENEW_AFTER) * 1000}
        chain = increments.newest_chain(usable)
        prefixes = [each.after for each in chain]
        # The others were read back before anything was built on them.
        if chain and not self._is_intact(directory, chain[-1]):
            prefixes = [each.before for each in chain]
        self._marks = _matching(file, _Mark(0, hashlib.sha256()), prefixes, end)
        self._merge_from, self._unmerged, self._transactions = self._marks[-1], 0, None

    def _begin(self, end: int) -> _Mark:
        """Return where the next increment begins."""
        last = self._marks[-1]
        if self._merge_from.size > last.size or end - self._merge_from.size >= MERGE_SIZE:
            self._merge_from, self._unmerged = last, 0
        elif self._unmerged >= MERGE_COUNT and end > last.size:
            return self._merge_from
        return last

    def _spool(self, directory: str, head: bytes, file: BinaryIO, begin: _Mark, end: int) -> tuple[_Mark, str]:
        """Write the increment to a local file. Return its end and its checksum."""
        shutil.rmtree(self._outgoing, ignore_errors=True)
        os.makedirs(os.path.join(self._outgoing, directory))
        whole = hashlib.sha256()
        with open(os.path.join(self._outgoing, "increment"), "wb") as spool:

            def write(data: bytes) -> None:
                spool.write(data)
                whole.update(data)

            write(head)
            return begin.extended(file, end, write), whole.hexdigest()

    def _send(self, directory: str, increment: Increment) -> None:
        name = increment.name(directory)
        try:
            os.rename(os.path.join(self._outgoing, "increment"), os.path.join(self._outgoing, name))
            self._remote.put(self._outgoing)
        finally:
            shutil.rmtree(self._outgoing, ignore_errors=True)
        fault_points.reach("offsite:increment")
        if not self._is_intact(directory, increment):
            raise HaError(
                "offsite_failed",
                f"{name} was uploaded, but reading it back failed or gave other content",
                evidence={"file": name},
                next_step="It is uploaded again. If the error persists, check the remote's account and the network.",
            )

    def _is_intact(self, directory: str, increment: Increment) -> bool:
        name = increment.name(directory)
        return increment.matches(self._remote.digests([name]).get(name, ""))


def _matching(file: BinaryIO, first: _Mark, prefixes: list[Prefix], end: int) -> list[_Mark]:
    """Return ``first``, and the marks of the following prefixes as long as the file up to ``end`` has them."""
    marks = [first]
    for prefix in prefixes:
        if prefix.size <= marks[-1].size:
            continue
        mark = marks[-1].extended(file, min(prefix.size, end))
        if mark.prefix != prefix:
            break
        marks.append(mark)
    return marks


def _chunks(file: BinaryIO, begin: int, end: int) -> Iterator[bytes]:
    while begin < end and (chunk := os.pread(file.fileno(), min(_CHUNK, end - begin), begin)):
        yield chunk
        begin += len(chunk)
