# SPDX-License-Identifier: BSD-2-Clause
"""The index of the archived binlog: the lines of ``stream/index.jsonl``. Pure: lines in, values out.

Each line contains the SHA-256 of the previous one, so a changed, lost or inserted line is detected. There are three
kinds of lines: an epoch started, a file was closed, a file was removed by retention.
"""

from __future__ import annotations

import dataclasses
import hashlib
import json
from typing import Any, Iterable, Iterator, Mapping, Union

from ..errors import HaError
from ..gtid import EMPTY, GtidSet

START, FAILOVER, GAP, RESET = "start", "failover", "gap", "reset"
"""Why an epoch started: it is the first; another server became primary; transactions were purged before they were
archived; the source's binlog is not the one archived so far.
"""


@dataclasses.dataclass(frozen=True)
class Epoch:
    """One uninterrupted run of one source's binlog. The field names are keys in the index.

    :param name: its directory in ``stream/``.
    :param missing: transactions that no server can supply any more. No point in time between them and the next full
        backup can be restored.
    :param alone: archived transactions that this source never received: unacknowledged transactions of an old primary.
    :param unlogged: transactions that this source got from a clone or a dump. They precede all its binlog files but are
        not in their Previous_gtids.
    :param at: Unix time.
    """

    name: str
    server_uuid: str
    version: str
    reason: str
    at: float
    missing: GtidSet = EMPTY
    alone: GtidSet = EMPTY
    unlogged: GtidSet = EMPTY


@dataclasses.dataclass(frozen=True)
class Closed:
    """A binlog file that the source has closed and that is completely archived.

    :param file: its name on the source; ``stored``: its name in the repository, with any suffixes (.zst, .enc).
    :param size: the size of the source's file; ``sha256``: its checksum; ``stored_sha256``: that of the stored file.
    :param previous: the GTIDs executed before it; ``gtids``: the transactions in it.
    :param first: commit time of its first transaction, ``last`` of its last one, in microseconds since the epoch; 0 if
        it has none.
    """

    epoch: str
    file: str
    stored: str
    size: int
    sha256: str
    stored_sha256: str
    previous: GtidSet
    gtids: GtidSet
    transactions: int
    first: int
    last: int


@dataclasses.dataclass(frozen=True)
class Removed:
    """A binlog file that no retained backup needs any more."""

    epoch: str
    file: str
    at: float


Entry = Union[Epoch, Closed, Removed]
_KINDS: Mapping[str, type[Any]] = {"epoch": Epoch, "closed": Closed, "removed": Removed}
_NAMES = {kind: name for name, kind in _KINDS.items()}
_SETS = frozenset({"missing", "alone", "unlogged", "previous", "gtids"})


def digest(line: str) -> str:
    """Return the checksum of a line, as recorded in the next one."""
    return hashlib.sha256(line.encode()).hexdigest()


def line(entry: Entry, before: str) -> str:
    """Format an entry as a line without a newline. ``before``: the previous line's checksum, empty for the first."""
    values = {name: str(value) if name in _SETS else value for name, value in vars(entry).items()}
    return json.dumps({"kind": _NAMES[type(entry)], **values, "before": before}, ensure_ascii=False)


def entries(lines: Iterable[str]) -> Iterator[Entry]:
    """Parse index lines and verify their checksum chain.

    :raises HaError: ``index_broken``, with the number of the first invalid line.
    """
    before = ""
    for number, text in enumerate(lines, 1):
        try:
            found = json.loads(text)
            if found.pop("before") != before:
                raise ValueError("the checksum of the previous line does not match")
            kind = _KINDS[found.pop("kind")]
            known = {field.name for field in dataclasses.fields(kind)}
            values = {key: GtidSet.parse(value) if key in _SETS else value for key, value in found.items()}
            yield kind(**{key: value for key, value in values.items() if key in known})
        except (ValueError, TypeError, KeyError, AttributeError, HaError) as error:
            raise HaError(
                "index_broken",
                f"line {number} of the binlog index: {getattr(error, 'message', None) or error}",
                evidence={"line": number},
                next_step="Restore the index from the off-site copy. Its later entries cannot be trusted.",
            ) from error
        before = digest(text)
