# SPDX-License-Identifier: BSD-2-Clause
"""The index of the archived binlog: the lines of ``stream/index.jsonl``. Pure: lines in, values out.

Each line contains the SHA-256 of the previous one, so a changed, lost or inserted line is detected. There are four
kinds of lines: an epoch started, a file was closed, a file was removed by retention, a timeline started.
"""

from __future__ import annotations

import dataclasses
import hashlib
import json
from typing import Any, Iterable, Iterator, Mapping, Union

from ..errors import HaError
from ..gtid import EMPTY, GtidSet

START, FAILOVER, GAP, RESET = "start", "failover", "gap", "reset"
"""Why an epoch started: it is the first of its timeline; another server became primary; transactions were purged
before they were archived; the source's binlog is not the one archived so far.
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


@dataclasses.dataclass(frozen=True)
class Timeline:
    """The cluster was rebuilt from a restore. Everything before the first such entry is timeline 1.

    It replaces the timeline before it in production, which need not be its parent.

    :param parent: the timeline that was restored; ``base``: the restored GTID set.
    :param restored_to: Unix commit time of the last restored transaction; 0 if unknown.
    :param at: Unix time from which it is in production.
    :param skipped: transactions of the parent that are in ``base`` as empty transactions.
    :param complete: the archive holds everything that the replaced timeline committed.
    :param run_id: the run that started it.
    :param retired: server UUIDs of the replaced clusters.
    :param replaced: the GTID set at the end of the replaced timeline's archived binlog, which was complete up to the
        Unix time ``replaced_through``.
    :param discarded: the known transactions of the replaced timeline that are not in ``base``.
    :param inferred: it is not in the index, because the cluster was rebuilt by hand; see ``manual_rollback``.
    """

    number: int
    parent: int
    base: GtidSet
    restored_to: float
    at: float
    skipped: GtidSet = EMPTY
    complete: bool = False
    run_id: str = ""
    retired: tuple[str, ...] = ()
    replaced: GtidSet = EMPTY
    replaced_through: float = 0.0
    discarded: GtidSet = EMPTY
    inferred: bool = False


Entry = Union[Epoch, Closed, Removed, Timeline]
_KINDS: Mapping[str, type[Any]] = {"epoch": Epoch, "closed": Closed, "removed": Removed, "timeline": Timeline}
_NAMES = {kind: name for name, kind in _KINDS.items()}
_SETS = frozenset({"missing", "alone", "unlogged", "previous", "gtids", "base", "skipped", "replaced", "discarded"})


def executed_after(held: GtidSet, entry: Entry) -> GtidSet:
    """Return the GTID set at the end of the archive after one more entry."""
    if isinstance(entry, Timeline):
        return entry.base
    if isinstance(entry, Closed):
        return held | entry.previous | entry.gtids
    if isinstance(entry, Epoch):
        # After a reset, the source reuses GTIDs of archived transactions; an old primary may reuse those of its
        # unacknowledged ones. No server can supply the missing transactions, so they are never asked for again.
        return (EMPTY if entry.reason == RESET else held - entry.alone) | entry.missing
    return held


def digest(line: str) -> str:
    """Return the checksum of a line, as recorded in the next one."""
    return hashlib.sha256(line.encode()).hexdigest()


def line(entry: Entry, before: str) -> str:
    """Format an entry as a line without a newline. ``before``: the previous line's checksum, empty for the first."""
    values = {name: str(value) if name in _SETS else value for name, value in vars(entry).items()}
    return json.dumps({"kind": _NAMES[type(entry)], **values, "before": before}, ensure_ascii=False)


def entries(lines: Iterable[str], before: str = "") -> Iterator[Entry]:
    """Parse index lines and verify their checksum chain. ``before``: as for ``line``.

    :raises HaError: ``index_broken``, with the number of the first invalid line.
    """
    for number, text in enumerate(lines, 1):
        try:
            found = json.loads(text)
            if found.pop("before") != before:
                raise ValueError("the checksum of the previous line does not match")
            kind = _KINDS[found.pop("kind")]
            known = {field.name for field in dataclasses.fields(kind)}
            values = {key: GtidSet.parse(value) if key in _SETS else value for key, value in found.items()}
            if "retired" in values:
                values["retired"] = tuple(values["retired"])
            yield kind(**{key: value for key, value in values.items() if key in known})
        except (ValueError, TypeError, KeyError, AttributeError, HaError) as error:
            raise HaError(
                "index_broken",
                f"line {number} of the binlog index: {getattr(error, 'message', None) or error}",
                evidence={"line": number},
                next_step="Restore the index from the off-site copy. Its later entries cannot be trusted.",
            ) from error
        before = digest(text)
