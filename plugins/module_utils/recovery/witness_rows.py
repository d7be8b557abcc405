# SPDX-License-Identifier: BSD-2-Clause
"""Find the transactions in a witness's files that an unproven promotion has lost, and decode their rows.

A witness that returns after such a promotion moves its files into its ``archive/`` directory, and follows the new
primary. If the old primary's disk is gone, these files may have the only copy of acknowledged transactions.
"""

from __future__ import annotations

import contextlib
import dataclasses
import glob
import os
import socket
import time
from typing import Any, Iterator, Mapping, Optional, Sequence

from ..binlog import archive, log_file
from ..errors import HaError
from ..gtid import GtidSet, union
from ..server import schema
from ..server.executed import read_executed
from ..server.pool import Pool
from ..server.session import Login, Session
from ..server.state import Member, TermRow
from ..topology.lineage import missed_promotion
from ..topology.proof import PROVEN
from ..witness import config, segment, tail
from .local_host import json_field, numbered_files

WITHIN = 10.0
_RETRIES = 2


@dataclasses.dataclass(frozen=True)
class History:
    """A server's ``gtid_executed``, and its promotions, oldest first. An ``unreachable`` one may know a later one."""

    executed: GtidSet
    promotions: tuple[TermRow, ...]
    unreachable: tuple[str, ...] = ()


@dataclasses.dataclass(frozen=True)
class Lost:
    """The transactions in ``paths`` that the primary did not inherit at ``promotion``."""

    promotion: TermRow
    gtids: GtidSet
    paths: tuple[str, ...]


def find_witness(cluster: str, path: str) -> Optional[config.Config]:
    """Return the configuration in this file, if it is that of a witness of this cluster."""
    return config.load(path) if os.path.exists(path) and json_field(path, "cluster") in ("", cluster) else None


def read_history(servers: Sequence[Mapping[str, Any]], login: Login) -> History:
    """Return the history of the reachable server that has the latest promotion.

    :raises HaError: ``no_server_answers``.
    """

    def read(session: Session) -> History:
        promotions = schema.read_promotions(session, within=WITHIN)
        return History(read_executed(session, within=WITHIN), promotions)

    members = [Member(each["name"], each["host"], int(each.get("port", Member.port))) for each in servers]
    pool = Pool(members, login, connect_within=WITHIN / 2)
    try:
        answers = pool.on_each([each.name for each in members], read, within=WITHIN)
    finally:
        pool.close()
    if histories := [each for each in answers.values() if isinstance(each, History)]:
        latest = max(histories, key=lambda each: max((row.term for row in each.promotions), default=0))
        unreachable = tuple(name for name, each in answers.items() if not isinstance(each, History))
        return dataclasses.replace(latest, unreachable=unreachable)
    raise HaError(
        "no_server_answers",
        "no database server answers the witness: " + "; ".join(str(each or "timeout") for each in answers.values()),
        next_step="Restore the link from this host to the primary, and run again.",
    )


def find(directory: str, history: History) -> Iterator[Lost]:
    """Yield what was lost, from the witness's current files and from each set of files that it has archived."""
    for place in _places(directory):
        paths = tuple(numbered_files(os.path.join(place, "witness")))
        if not paths:
            continue
        previous, in_last = _read(paths[-1])
        promotion = missed_promotion(previous | in_last, history.executed, history.promotions)
        if promotion is None or promotion.proof == PROVEN:
            continue
        held = in_last | union(_read(path)[1] for path in paths[:-1])
        if gtids := held - GtidSet.parse(promotion.inherited):
            yield Lost(promotion, gtids, paths)


def _places(directory: str) -> Iterator[str]:
    """List the archives only after the current files were read, because those may become one meanwhile."""
    yield directory
    yield from sorted(glob.glob(os.path.join(glob.escape(directory), tail.ARCHIVE, "*", "")))


def _read(path: str) -> tuple[GtidSet, GtidSet]:
    """Return the transactions before a file, and those in it."""
    with log_file.reading(path) as stream:
        size, head = stream.seek(0, os.SEEK_END), segment.read_head(stream)
        found = segment.transactions(stream, head.end, size, verify=False)
        return head.previous, segment.as_set([each.gtid for each in found])


def decode(
    directory: str, history: History, *, cluster: str, archives: str, apply: bool
) -> list[tuple[Lost, archive.Archived]]:
    """Write a rejoin archive, with its ``rows.jsonl``, for all that ``find`` yields.

    :raises HaError: ``witness_unreadable``, and as ``archive.archive``.
    """

    def write(lost: Lost) -> archive.Archived:
        # A rewound or cloned server reuses GTIDs, so the term is part of the archive's name.
        label = f"{cluster}-witness-term-{lost.promotion.term}"
        request = archive.Request(lost.gtids, "", archives, label, data_directory=directory, files=lost.paths)
        return archive.archive(request, apply=apply, now=time.time(), host=socket.gethostname())

    def attempt() -> list[tuple[Lost, archive.Archived]]:
        try:
            found = {(each.promotion.term, each.gtids): each for each in find(directory, history)}
        except OSError as error:
            hint = "Run as root on the witness's host. If a file has vanished, run again."
            raise HaError("witness_unreadable", f"cannot read the witness's files: {error}", next_step=hint) from error
        return [(each, write(each)) for each in found.values()]

    # The witness is running, so it may delete a file, or move it to its archive, at any moment.
    for _retry in range(_RETRIES):
        with contextlib.suppress(HaError):
            return attempt()
    return attempt()
