# SPDX-License-Identifier: BSD-2-Clause
"""Reassemble the open binlog file from its increments, together with the archiver's status that describes it."""

from __future__ import annotations

import contextlib
import glob
import hashlib
import json
import os
import shutil
from typing import Any, Iterable, Optional

from ...errors import HaError
from ...files import durable_file
from ...services import fault_points
from ..contents import Status
from ..file_codec import ENC, FRAME
from ..names import binlog_sort_key
from ..repository import Repository
from ..repository_reader import STATUS, parse_status
from ..signature import Verifier
from . import increments
from .fetch_files import digest, unless_archived
from .increments import Increment, Prefix
from .remote import Remote

_STOPPED = {"state": "stopped", "message": "downloaded from the off-site copy"}
_MAX_HEADER = 16 << 20


class OpenFileDownload:
    """The newest state of the open binlog file that the remote can supply."""

    def __init__(
        self, remote: Remote, directory: str, missing: dict[str, str], verifier: Optional[Verifier], *, encrypted: bool
    ) -> None:
        """List the increments on the remote, and find their newest unbroken chain.

        :param directory: the remote directory of the increments; see ``increments.directory_after``.
        :param missing: receives the name of each damaged increment, with the reason.
        :param verifier: if it is given, the archiver's status must be signed and the binlog file encrypted.
        :param encrypted: require an encrypted binlog file even without a verifier.
        """
        self._verifier = verifier
        self._encrypted = encrypted or verifier is not None
        self.missing_key = ""
        """The ID of a key that a discarded increment is signed with."""
        self._remote = remote
        self._directory = directory
        self._missing = missing
        self._usable = set(increments.parse(remote.listing(directory))) if directory else set()
        self._chain = increments.newest_chain(self._usable)
        if self._usable and max(self._usable) not in self._chain:
            missing[max(self._usable).name(directory)] = "an increment before it is missing on the remote"

    @property
    def size(self) -> int:
        return self._chain[-1].after.size if self._chain else 0

    def status(self) -> Optional[Status]:
        """Return the archiver's status according to the newest increment. Only ``write`` verifies the data."""
        while self._chain:
            name = self._chain[-1].name(self._directory)
            with contextlib.suppress(ValueError), unless_archived():
                return parse_status(self._parse_newest(_first_line(self._remote.read(name)))[1])
            self._discard([self._chain[-1]])
        return None

    def _parse_header(self, line: bytes) -> tuple[str, dict[str, Any]]:
        """Parse and check an increment's header. Return the name of the stored file and the archiver's status.

        :raises ValueError: the header is invalid, belongs to another epoch, or names a file that should be encrypted
            and is not.
        """
        stored, status = increments.parse_header(line)
        try:
            epoch = parse_status(status).epoch
        except (TypeError, KeyError, AttributeError, OverflowError, HaError) as error:
            raise ValueError("its status is invalid") from error
        if epoch != increments.position_of(self._directory)[0]:
            raise ValueError("it belongs to another epoch")
        if self._encrypted and not stored.endswith(ENC):
            raise ValueError("it is not encrypted")
        return stored, status

    def _parse_newest(self, line: bytes) -> tuple[str, dict[str, Any]]:
        """Parse the header of the chain's last increment, whose status vouches for the others. :raises ValueError:"""
        stored, status = self._parse_header(line)
        if self._verifier is None:
            return stored, status
        if not self._verifier.accepts_status(status):
            signer = str(status.get("signature", ""))[:16]
            self.missing_key = self.missing_key or ("" if self._verifier.knows(signer) else signer)
            raise ValueError("it is not authenticated")
        newest, found, last = self._chain[-1], parse_status(status), increments.position_of(self._directory)[1]
        if (
            (newest.transactions, newest.at_ms) != (len(found.durable), int(found.at * 1000))
            or stored != f"{found.file}.part{ENC}"
            or (last and binlog_sort_key(found.file) <= binlog_sort_key(last))
        ):
            raise ValueError("it has the status of another increment")
        return stored, status

    def _discard(self, damaged: Iterable[Increment]) -> None:
        for each in damaged:
            self._usable.remove(each)
            self._missing[each.name(self._directory)] = "it is incomplete, damaged or not authenticated"
        self._chain = increments.newest_chain(self._usable)

    def write(self, repository: Repository, coming: str) -> None:
        """Replace the repository's open file and status. After a damaged increment, an earlier state is used.

        :param coming: a directory on the same file system for incomplete files.
        :raises HaError: as ``remote`` does.
        :raises OSError:
        """
        self._fetch(coming)
        while wrong := self._first_mismatch(coming):
            self._discard([wrong])
            self._fetch(coming)
        # An earlier run may have written a file that has been closed since.
        status_path = os.path.join(repository.stream, STATUS)
        for path in (status_path, *glob.glob(os.path.join(glob.escape(repository.stream), "*", "*.part*"))):
            with contextlib.suppress(FileNotFoundError):
                os.unlink(path)
        if not self._chain:
            return
        assembled = os.path.join(coming, "assembled")
        line = b""
        with open(assembled, "wb") as whole:
            for each in self._chain:
                with open(self._local(each, coming), "rb") as file:
                    line = file.readline()
                    shutil.copyfileobj(file, whole)
            whole.flush()
            os.fchmod(whole.fileno(), 0o644)
            os.fsync(whole.fileno())
        stored, status = self._parse_header(line)
        os.rename(assembled, os.path.join(repository.stream, status["epoch"], stored))
        fault_points.reach("offsite:assembled")
        durable_file.replace(status_path, json.dumps({**status, **_STOPPED}) + "\n", mode=0o644).close()

    def _first_mismatch(self, coming: str) -> Optional[Increment]:
        """Return the first increment of the chain whose bytes are not those that its name or the signature promise."""
        if not self._chain:
            return None
        try:
            with open(self._local(self._chain[-1], coming), "rb") as file:
                status = self._parse_newest(file.readline())[1]
        except ValueError:
            return self._chain[-1]
        size, whole, signed = 0, hashlib.sha256(), hashlib.sha256()
        signed_size, checksum = status["encrypted_prefix"] if self._verifier else (0, signed.hexdigest())
        for each in self._chain:
            with open(self._local(each, coming), "rb") as file:
                file.readline()
                while chunk := file.read(FRAME):
                    signed.update(chunk[: max(signed_size - size, 0)])
                    whole.update(chunk)
                    size += len(chunk)
            if Prefix.of(size, whole.hexdigest()) != each.after:
                return each
        return None if signed.hexdigest() == checksum else self._chain[-1]

    def _local(self, increment: Increment, coming: str) -> str:
        return os.path.join(coming, increment.name(self._directory))

    def _fetch(self, coming: str) -> None:
        """Download increments until those of the chain are all intact."""
        intact: set[Increment] = set()
        while wanted := [each for each in self._chain if each not in intact]:
            intact.update(each for each in wanted if self._is_intact(each, coming))
            wanted = [each for each in wanted if each not in intact]
            if wanted:
                with unless_archived():
                    self._remote.get([each.name(self._directory) for each in wanted], coming)
                intact.update(each for each in wanted if self._is_intact(each, coming))
                self._discard([each for each in wanted if each not in intact])

    def _is_intact(self, increment: Increment, coming: str) -> bool:
        """Return whether an increment was downloaded correctly, and delete it if not."""
        path = self._local(increment, coming)
        with contextlib.suppress(FileNotFoundError):
            with contextlib.suppress(ValueError), open(path, "rb") as file:
                self._parse_header(file.readline(_MAX_HEADER))
                if increment.matches(digest(path)):
                    return True
            os.unlink(path)
        return False


def _first_line(chunks: Iterable[bytes]) -> bytes:
    text = b""
    for chunk in chunks:
        text += chunk
        if b"\n" in chunk or len(text) > _MAX_HEADER:
            break
    return text.partition(b"\n")[0]
